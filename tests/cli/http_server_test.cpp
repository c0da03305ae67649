// Tests the HTTP server behind `rowq ui` and `rowq work --listen`, in this process.
#include "cli/http_client.hpp"
#include "dashboard/http/server.hpp"
#include "support/eventually.hpp"

#include <gtest/gtest.h>

#include <atomic>
#include <deque>
#include <optional>
#include <system_error>

namespace rowq::test { namespace {

class HttpServer : public testing::Test {
protected:
    void SetUp() override { restart({}); }
    void TearDown() override {
        blocking = false;
        server.reset();
    }

    void restart(const http::Limits& limits) {
        server.emplace(
            http::Endpoint(), [this](const auto& request) { return echo(request); }, limits);
        port = server->endpoint().port;
    }
    static std::string get(const std::string& target) {
        return "GET " + target + " HTTP/1.1\r\nHost: a\r\n\r\n";
    }
    [[nodiscard]] HttpReply ask(const std::string& bytes) const {
        return http_round_trip(port, bytes);
    }

    std::atomic<bool> blocking = true;
    std::atomic<int> blocked = 0;
    std::uint16_t port = 0;
    std::optional<http::Server> server;

private:
    http::Response echo(const http::Request& request) {
        if (request.path == "/throw") throw std::runtime_error("secret");
        if (request.path == "/block") {
            ++blocked;
            EXPECT_TRUE(eventually([&] { return !blocking; }));
        }
        return {
            .body = request.method + " " + request.path + " " +
                    request.parameter("q").value_or("") + request.header("x-test").value_or("") +
                    request.body,
            .headers = {{"X-Echo", request.parameter("q").value_or("")}}};
    }
};

TEST_F(HttpServer, passes_requests_to_the_handler) {
    EXPECT_EQ(ask(get("/a?x&&q=%2F+%c3%a9")).body, "GET /a / \xc3\xa9");
    EXPECT_EQ(
        ask("POST /b HTTP/1.1\r\nHost: a\r\nX-TEST: 1\r\nContent-Length: 2\r\n\r\nhi").body,
        "POST /b 1hi");
    const auto head = ask("HEAD /c HTTP/1.0\r\n\r\n");
    EXPECT_EQ(head.header("Content-Length"), "7");
    EXPECT_EQ(head.body, "");
    EXPECT_TRUE(ask(get("/1") + get("/2")).body.ends_with("GET /2 ")) << "keep-alive";
    EXPECT_EQ(ask(get("/?q=a%0d%0aX-Evil:%201")).header("X-Evil"), "");
    const auto failed = ask(get("/throw"));
    EXPECT_EQ(failed.status, 500);
    EXPECT_EQ(failed.body.find("secret"), std::string::npos);
}

TEST_F(HttpServer, answers_malformed_and_oversized_requests_with_4xx) {
    const std::string post = "POST / HTTP/1.1\r\nHost: a\r\n";
    const std::pair<std::string, int> cases[] = {
        {"nonsense\r\n\r\n", 400},
        {std::string("\x16\x03\x01\x02\x00\x01", 6), 400},
        {"GET / HTTP/9.9\r\nHost: a\r\n\r\n", 400},
        {"GET / HTTP/1.1\r\n\r\n", 400},
        {"GET / HTTP/1.1\r\nHost: a\r\nHost: b\r\n\r\n", 400},
        {"GET / HTTP/1.1\r\nHost : a\r\n\r\n", 400},
        {"GET / HTTP/1.1\r\nHos", 400},
        {get("http://other/"), 400},
        {get("/?q=%4"), 400},
        {get("/?q=%zz"), 400},
        {post + "Content-Length: -1\r\n\r\n", 400},
        {post + "Content-Length: 1\r\nContent-Length: 2\r\n\r\nab", 400},
        {post + "Content-Length: 99999999999999999999999\r\n\r\n", 400},
        {post + "Content-Length: 5\r\n\r\nab", 400},
        {post + "Transfer-Encoding: chunked\r\n\r\n0\r\n\r\n", 411},
        {post + "Content-Length: 300000\r\n\r\n" + std::string(300'000, 'x'), 413},
        {post + "X: " + std::string(100'000, 'x') + "\r\n\r\n", 431},
        {get("/" + std::string(100'000, 'x')), 431}};
    for (const auto& [bytes, status] : cases) {
        const auto reply = ask(bytes);
        EXPECT_EQ(reply.status, status) << bytes.substr(0, 100);
        EXPECT_TRUE(reply.body.starts_with("{\"message\":")) << bytes.substr(0, 100);
    }
    std::string many_headers = post;
    for (int count = 0; count < 20'000; ++count) many_headers += "X: y\r\n";
    EXPECT_EQ(ask(many_headers + "\r\n").status, 431);
    EXPECT_EQ(ask(get("/")).status, 200);
}

TEST_F(HttpServer, limits_the_time_for_a_whole_request) {
    restart({.read_timeout = std::chrono::milliseconds(500)});
    const HttpClient stalled(port);
    stalled.send("GET / HT");
    const HttpClient idle(port);
    EXPECT_EQ(stalled.reply().status, 408);
    EXPECT_EQ(idle.reply().status, 0);
    const HttpClient trickling(port);
    trickling.send("GET / HTTP/1.1\r\nX: ");
    EXPECT_TRUE(eventually([&] { return !trickling.send("x"); }));
}

TEST_F(HttpServer, serves_others_while_handlers_block_and_clients_stall) {
    restart({.connections = 3});
    std::deque<HttpClient> waiting;
    const auto block_one = [&] {
        waiting.emplace_back(port).send(get("/block"));
        waiting.back().finish_sending();
        return eventually([&] { return blocked == std::ssize(waiting); });
    };
    ASSERT_TRUE(block_one());
    std::deque<HttpClient> stalled;
    for (int count = 0; count < 10; ++count) stalled.emplace_back(port).send("GET");
    EXPECT_EQ(ask(get("/")).status, 200);
    ASSERT_TRUE(block_one() && block_one());
    EXPECT_EQ(HttpClient(port).reply().status, 503);
    blocking = false;
    for (const auto& client : waiting) EXPECT_EQ(client.reply().status, 200);
}

TEST_F(HttpServer, stops_with_open_connections) {
    restart({.read_timeout = std::chrono::hours(1)});
    const HttpClient stalled(port);
    stalled.send("GET");
    EXPECT_EQ(ask(get("/")).status, 200);
    server.reset();
    EXPECT_EQ(stalled.reply().status, 0);
}

TEST_F(HttpServer, resolves_addresses) {
    using http::Endpoint;
    EXPECT_EQ(Endpoint::resolve("localhost:80").to_string(), "127.0.0.1:80");
    EXPECT_EQ(Endpoint::resolve("[0::1]:0").to_string(), "[::1]:0");
    for (const auto* text : {"localhost:1", "127.1.2.3:1", "[::1]:1"})
        EXPECT_TRUE(Endpoint::resolve(text).is_loopback()) << text;
    for (const auto* text : {":1", "0:1", "[::]:1", "192.0.2.1:1"})
        EXPECT_FALSE(Endpoint::resolve(text).is_loopback()) << text;
    for (const auto* text : {"", "80", "a:", "a:-1", "a:65536", "::1:80", "[::1]", "[]:1"})
        EXPECT_THROW(static_cast<void>(Endpoint::resolve(text)), std::invalid_argument) << text;
    EXPECT_THROW(http::Server({"127.0.0.1", port}, {}), std::system_error) << "in use";
}

}} // namespace rowq::test
