// Compares `rowq work --post` to a local server with `rowq work --exec true`, the cheapest command.
//
//   http_handlers [--only DATABASE] [--rows N] [--rounds N] [--workers N,..]
//   Defaults: 5,000 rows, 3 rounds, 1 and 4 workers
//
// The times include the start and the shutdown of the process. The server shares the machine. The
// variable ROWQ selects another build of the CLI, because that of the dev preset is not optimised.
#include "harness/options.hpp"
#include "harness/results.hpp"
#include "harness/shell.hpp"
#include "support/paths.hpp"

#include <arpa/inet.h>
#include <fmt/format.h>
#include <sys/socket.h>
#include <unistd.h>

#include <array>
#include <atomic>
#include <chrono>
#include <cstdlib>
#include <stdexcept>
#include <string>
#include <thread>
#include <vector>

using namespace rowq::bench;
using namespace rowq::test;

namespace {

// Answers every request with 204 at little cost. A request's body must not contain a blank line.
class MinimalServer {
public:
    MinimalServer() {
        sockaddr_in address{};
        address.sin_family = AF_INET;
        address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
        socklen_t size = sizeof address;
        auto* generic = reinterpret_cast<sockaddr*>(&address);
        if (bind(listener_, generic, size) != 0 || listen(listener_, SOMAXCONN) != 0 ||
            getsockname(listener_, generic, &size) != 0)
            throw std::runtime_error("cannot listen on loopback");
        url_ = fmt::format("http://127.0.0.1:{}/", ntohs(address.sin_port));
        acceptor_ = std::thread([this] {
            std::vector<std::jthread> connections;
            for (int client; (client = accept4(listener_, nullptr, nullptr, SOCK_CLOEXEC)) >= 0;)
                connections.emplace_back([this, client] { serve(client); });
        });
    }
    ~MinimalServer() {
        shutdown(listener_, SHUT_RDWR);
        acceptor_.join();
        close(listener_);
    }

    [[nodiscard]] const std::string& url() const { return url_; }
    [[nodiscard]] long long requests() const { return requests_; }

private:
    void serve(int client) {
        constexpr std::string_view blank_line = "\r\n\r\n",
                                   reply = "HTTP/1.1 204 No Content\r\n\r\n";
        std::array<char, 4'096> buffer{};
        std::string input;
        for (ssize_t size; (size = read(client, buffer.data(), buffer.size())) > 0;) {
            input.append(buffer.data(), static_cast<std::size_t>(size));
            if (input.find(blank_line) == std::string::npos) continue;
            input.clear();
            ++requests_;
            send(client, reply.data(), reply.size(), MSG_NOSIGNAL);
        }
        close(client);
    }

    int listener_ = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    std::string url_;
    std::atomic<long long> requests_ = 0;
    std::thread acceptor_;
};

double rate(Server server, const std::string& handler, std::size_t workers, long long rows) {
    const auto database = make_database(server);
    const char* chosen = std::getenv("ROWQ");
    const std::string program = chosen != nullptr ? chosen : rowq_program();
    const auto rowq = [&](const std::string& before, const std::string& arguments) {
        output_of(fmt::format(
            "{} no_proxy='*' '{}' --quiet --db '{}' {} && echo done", before, program,
            url_of(*database), arguments));
    };
    rowq("", "init");
    rowq(fmt::format("seq {} |", rows), "push --lines");
    if (database->postgres()) database->session().run("VACUUM ANALYZE rowq_jobs");
    const auto start = std::chrono::steady_clock::now();
    rowq("", fmt::format("work --drain --workers {} {}", workers, handler));
    const std::chrono::duration<double> elapsed = std::chrono::steady_clock::now() - start;
    if (database->session().number("SELECT count(*) FROM rowq_jobs") != 0)
        throw std::runtime_error("the measurement is invalid because jobs are left");
    return static_cast<double>(rows) / elapsed.count();
}

void measure(Server server, std::size_t workers, const Options& options) {
    MinimalServer endpoint;
    const auto post_option = "--post " + endpoint.url();
    std::vector<double> exec, post, ratios;
    for (int round = 0; round < options.rounds; ++round) {
        exec.push_back(rate(server, "--exec true", workers, options.rows));
        post.push_back(rate(server, post_option, workers, options.rows));
        ratios.push_back(post.back() / exec.back());
    }
    if (endpoint.requests() != options.rows * options.rounds)
        throw std::runtime_error("the server did not get exactly one request per job");
    fmt::print(
        "| {:<16} | {:>7} | {:>8.0f} | {:>8.0f} | {} |\n", case_name(server, ClaimStrategy::lease),
        workers, median(exec), median(post), median_and_range(ratios, 1));
}

} // namespace

int main(int argc, char** argv) try {
    const auto options = read_options({argv + 1, argv + argc}, {.workers = {1, 4}, .rows = 5'000});
    if (!options) {
        fmt::print(
            stderr,
            "usage: http_handlers [--only DATABASE] [--rows N] [--rounds N] [--workers N,..]\n");
        return 2;
    }
    fmt::print(
        "Jobs per second of `rowq work` for {} jobs, median of {} rounds. The command is `true`. "
        "The target ratio is at least 5.\n\n"
        "|                  | workers | `--exec` | `--post` | ratio |\n"
        "| ---              |    ---: |     ---: |     ---: |  ---: |\n",
        options->rows, options->rounds);
    for (const auto server : all_servers()) {
        if (missing(server) || !case_name(server, ClaimStrategy::lease).starts_with(options->only))
            continue;
        for (const auto workers : options->workers) measure(server, workers, *options);
    }
} catch (const std::exception& error) {
    fmt::print(stderr, "http_handlers: {}\n", error.what());
    return 1;
}
