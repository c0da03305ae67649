#include "http.hpp"

#include <boost/asio/detached.hpp>
#include <boost/asio/redirect_error.hpp>
#include <boost/beast/core.hpp>
#include <boost/beast/http.hpp>
#include <pqxx/except>

#include <chrono>
#include <cstdlib>
#include <string>

namespace shop {

namespace asio = boost::asio;
namespace http = boost::beast::http;
using Request = http::request<http::string_body>;
using Response = http::response<http::string_body>;

namespace {

Response reply(http::status status, const nlohmann::json& body) {
    Response response{status, 11, body.dump() + "\n"};
    response.set(http::field::content_type, "application/json");
    response.keep_alive(false);
    response.prepare_payload();
    return response;
}

// Blocks while it uses the database.
Response answer(const Request& request, const Orders& orders) try {
    const std::string target(request.target());
    if (request.method() == http::verb::post && target == "/orders") {
        const auto order = nlohmann::json::parse(request.body());
        return reply(
            http::status::created,
            {{"order", orders.place(order.at("customer"), order.at("item"))}});
    }
    const std::string prefix = "/orders/";
    if (request.method() == http::verb::get && target.starts_with(prefix)) {
        if (const auto status =
                orders.status(std::strtoll(target.c_str() + prefix.size(), nullptr, 10)))
            return reply(http::status::ok, {{"status", *status}});
    }
    return reply(http::status::not_found, {{"error", "not found"}});
} catch (const nlohmann::json::exception&) {
    return reply(http::status::bad_request, {{"error", "send a customer and an item as JSON"}});
} catch (const pqxx::foreign_key_violation&) {
    return reply(http::status::bad_request, {{"error", "there is no such item"}});
} catch (const std::exception&) {
    return reply(http::status::service_unavailable, {{"error", "try again later"}});
}

asio::awaitable<void> serve_one(boost::beast::tcp_stream stream, Orders orders) {
    stream.expires_after(std::chrono::seconds(30));
    boost::beast::flat_buffer buffer;
    Request request;
    co_await http::async_read(stream, buffer, request, asio::use_awaitable);
    // The transaction runs on another thread, so the event loop goes on meanwhile.
    Response response = co_await rowq::async_call([&] { return answer(request, orders); });
    co_await http::async_write(stream, response, asio::use_awaitable);
}

} // namespace

asio::awaitable<void> serve(asio::ip::tcp::acceptor& acceptor, Orders orders) {
    while (acceptor.is_open()) {
        boost::system::error_code error;
        auto socket =
            co_await acceptor.async_accept(asio::redirect_error(asio::use_awaitable, error));
        if (!error)
            asio::co_spawn(
                acceptor.get_executor(),
                serve_one(boost::beast::tcp_stream(std::move(socket)), orders), asio::detached);
    }
}

} // namespace shop
