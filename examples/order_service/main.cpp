// Serves HTTP and runs the jobs in one process, with stand-ins for the payment and email providers.
#include "http.hpp"
#include "workers.hpp"

#include <boost/asio/io_context.hpp>
#include <boost/asio/signal_set.hpp>
#include <boost/asio/steady_timer.hpp>

#include <chrono>
#include <csignal>
#include <iostream>

namespace asio = boost::asio;

namespace {

bool charge(const shop::FulfilOrder& order) { return order.customer != "mallory"; }

asio::awaitable<void> send_email(const shop::Email& email) {
    asio::steady_timer latency{co_await asio::this_coro::executor, std::chrono::milliseconds(100)};
    co_await latency.async_wait(asio::use_awaitable);
    std::cout << "to " << email.to << ": " << email.text << std::endl;
}

asio::awaitable<void> stop_at_signal(asio::ip::tcp::acceptor& acceptor, rowq::Broker& broker) {
    asio::signal_set signals{acceptor.get_executor(), SIGINT, SIGTERM};
    co_await signals.async_wait(asio::use_awaitable);
    acceptor.close();
    co_await rowq::async_stop(broker); // emails that are under way finish meanwhile
}

void rethrow(const std::exception_ptr& error) {
    if (error) std::rethrow_exception(error);
}

} // namespace

int main(int argc, char** argv) try {
    if (argc != 2) {
        std::cerr << "usage: orders postgresql://localhost/shop\n";
        return 2;
    }
    asio::io_context context; // before the broker, whose handlers use it
    rowq::Broker broker{argv[1]};
    const auto jobs = rowq::create_standard_table(broker);
    const shop::Orders orders{argv[1], rowq::Publisher{broker, jobs}};
    orders.add_stock("book", 10);

    asio::ip::tcp::acceptor acceptor{context, {asio::ip::address_v4::loopback(), 8080}};
    asio::co_spawn(context, shop::serve(acceptor, orders), rethrow);
    asio::co_spawn(context, stop_at_signal(acceptor, broker), rethrow);

    shop::add_workers(broker, jobs, context.get_executor(), {charge, send_email});
    broker.start();
    context.run();
} catch (const std::exception& error) {
    std::cerr << "orders: " << error.what() << '\n';
    return 1;
}
