// A TCP proxy for fault injection. It can delay or alter replies and drop connections.
#pragma once

#include <arpa/inet.h>
#include <netinet/in.h>
#include <poll.h>
#include <sys/eventfd.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include <atomic>
#include <cstdlib>
#include <functional>
#include <list>
#include <mutex>
#include <stdexcept>
#include <string>
#include <string_view>
#include <thread>
#include <utility>
#include <vector>

namespace rowq::test {

// Listens on a free port of 127.0.0.1 and forwards to `host` and `port`. A directory as `host`
// means PostgreSQL's Unix socket; an empty `host` simulates a server that never replies.
class Relay {
public:
    Relay(std::string host, std::string port) : host_(std::move(host)), port_(std::move(port)) {
        listener_ = ::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
        sockaddr_in address = local(0);
        socklen_t size = sizeof address;
        if (::bind(listener_, reinterpret_cast<sockaddr*>(&address), size) != 0 ||
            ::listen(listener_, 16) != 0 ||
            ::getsockname(listener_, reinterpret_cast<sockaddr*>(&address), &size) != 0)
            throw std::runtime_error("no port to listen on");
        listening_ = ntohs(address.sin_port);
        thread_ = std::jthread([this](const std::stop_token& stop) { serve(stop); });
    }
    ~Relay() {
        thread_.request_stop();
        wake();
        thread_.join();
        for (const Line& line : lines_) end(line);
        ::close(listener_);
        ::close(wake_);
    }
    Relay(const Relay&) = delete;
    Relay& operator=(const Relay&) = delete;

    [[nodiscard]] std::string port() const { return std::to_string(listening_); }
    [[nodiscard]] std::string host_and_port() const { return "127.0.0.1:" + port(); }

    // Pauses or resumes forwarding of replies. Takes effect before it returns.
    void hold_answers(bool hold = true) {
        hold_ = hold;
        for (const int begun = rounds_; rounds_ < begun + 2;) wake();
    }

    // Checks `condition` before each reply, on the relay's thread. Once it holds, nothing passes any more,
    // and the server does not learn that the client has gone. Call this at most once.
    void go_silent_when(std::function<bool()> condition) {
        silence_condition_ = std::move(condition);
        has_silence_condition_ = true;
    }
    [[nodiscard]] bool is_silent() const noexcept { return is_silent_; }

    // Replaces `what` in replies with `by`, which must be as long. Earlier replacements stay.
    void replace(std::string what, std::string by) {
        const std::lock_guard lock(replacements_mutex_);
        replacements_.emplace_back(std::move(what), std::move(by));
    }

    // The same for requests.
    void replace_in_requests(std::string what, std::string by) {
        const std::lock_guard lock(replacements_mutex_);
        request_replacements_.emplace_back(std::move(what), std::move(by));
    }
    void stop_replacing_in_requests() {
        const std::lock_guard lock(replacements_mutex_);
        request_replacements_.clear();
    }

    // Counts a client's first request and every request that follows a reply.
    [[nodiscard]] int round_trips() const noexcept { return round_trips_; }
    [[nodiscard]] std::size_t connections() const noexcept { return connections_; } // the open ones

    // Counts the Execute messages sent to PostgreSQL.
    [[nodiscard]] int statements() const noexcept { return statements_; }

    // Closes every connection abruptly, after sending its client `last_words`, and waits until that is done.
    void cut(std::string last_words = {}) {
        last_words_ = std::move(last_words);
        cut_ = true;
        while (cut_) wake();
    }

    // While it is down, the relay closes each connection at once.
    void set_down(bool is_down) {
        is_down_ = is_down;
        cut();
    }

private:
    struct Line {
        int client;
        int server;
        bool answered = true;
    };

    static sockaddr_in local(int port) {
        sockaddr_in address{};
        address.sin_family = AF_INET;
        address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
        address.sin_port = htons(static_cast<in_port_t>(port));
        return address;
    }

    int connect_to_server() const {
        if (host_.empty()) return -1;
        int result = -1;
        int fd = -1;
        if (host_.starts_with('/')) {
            sockaddr_un address{};
            address.sun_family = AF_UNIX;
            const std::string path = host_ + "/.s.PGSQL." + port_;
            path.copy(address.sun_path, sizeof address.sun_path - 1);
            fd = ::socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
            result = ::connect(fd, reinterpret_cast<sockaddr*>(&address), sizeof address);
        } else {
            sockaddr_in address = local(std::atoi(port_.c_str()));
            fd = ::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
            result = ::connect(fd, reinterpret_cast<sockaddr*>(&address), sizeof address);
        }
        if (result == 0) return fd;
        ::close(fd);
        return -1;
    }

    void wake() const {
        ::eventfd_write(wake_, 1);
        std::this_thread::yield();
    }

    // Waits for input or wake(). Returns whether a client wants to connect.
    bool wait_for_input() const {
        std::vector<pollfd> watched{{listener_, POLLIN, 0}, {wake_, POLLIN, 0}};
        for (const Line& line : lines_) {
            watched.push_back({line.client, POLLIN, 0});
            if (!hold_) watched.push_back({line.server, POLLIN, 0});
        }
        ::poll(watched.data(), watched.size(), 1'000);
        // A little latency, so that a reply cannot overtake the rest of a pipelined request.
        ::poll(nullptr, 0, 1);
        if (eventfd_t count = 0; watched[1].revents != 0) ::eventfd_read(wake_, &count);
        return watched[0].revents != 0;
    }

    void serve(const std::stop_token& stop) {
        while (!stop.stop_requested() && !is_silent_) {
            ++rounds_;
            connections_ = lines_.size();
            if (wait_for_input())
                lines_.push_back(
                    {::accept4(listener_, nullptr, nullptr, SOCK_CLOEXEC), connect_to_server()});
            const bool cut = cut_; // read once, so that a cut applies to all connections
            lines_.remove_if([this, cut](Line& line) {
                bool asks = false;
                bool goes_on = !cut && !is_down_ && pass(line.client, line.server, asks);
                if (asks && std::exchange(line.answered, false)) ++round_trips_;
                goes_on = goes_on && (hold_ || pass(line.server, line.client, line.answered, true));
                if (cut) ::send(line.client, last_words_.data(), last_words_.size(), MSG_NOSIGNAL);
                if (!goes_on) end(line);
                return !goes_on;
            });
            if (cut) cut_ = false;
        }
    }

    static void end(const Line& line) {
        ::close(line.client);
        if (line.server >= 0) ::close(line.server);
    }

    // Forwards the available bytes. Returns false if either side has closed.
    bool pass(int from, int to, bool& passed, bool answer = false) {
        pollfd ready{from, POLLIN, 0};
        if (from < 0 || ::poll(&ready, 1, 0) <= 0) return true;
        char bytes[65536];
        const ssize_t count = ::recv(from, bytes, sizeof bytes, 0);
        if (answer && has_silence_condition_ && silence_condition_()) is_silent_ = true;
        if (is_silent_) return true;
        if (count <= 0) return false;
        passed = true;
        if (!answer) count_statements({bytes, static_cast<std::size_t>(count)});
        change(bytes, static_cast<std::size_t>(count), answer);
        for (ssize_t done = 0; to >= 0 && done < count;) {
            const ssize_t sent =
                ::send(to, bytes + done, static_cast<std::size_t>(count - done), MSG_NOSIGNAL);
            if (sent <= 0) return false;
            done += sent;
        }
        return true;
    }

    // Looks for Execute messages with an unnamed portal and no row limit.
    void count_statements(std::string_view said) {
        constexpr std::string_view execute("E\0\0\0\x09\0\0\0\0\0", 10);
        for (auto at = said.find(execute); at != said.npos; at = said.find(execute, at + 1))
            ++statements_;
    }

    void change(char* bytes, std::size_t count, bool answer) {
        const std::string_view said(bytes, count);
        const std::lock_guard lock(replacements_mutex_);
        for (const auto& [what, by] : answer ? replacements_ : request_replacements_) {
            for (auto at = said.find(what); at != said.npos; at = said.find(what, at + by.size()))
                by.copy(bytes + at, by.size());
        }
    }

    std::string host_;
    std::string port_;
    std::mutex replacements_mutex_;
    std::vector<std::pair<std::string, std::string>> replacements_, request_replacements_;
    int listener_ = -1;
    int wake_ = ::eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
    int listening_ = 0;
    std::atomic<bool> hold_{false};
    std::function<bool()> silence_condition_;
    std::atomic<bool> has_silence_condition_{false};
    std::atomic<bool> is_silent_{false};
    std::atomic<int> rounds_{0};
    std::atomic<bool> cut_{false};
    std::atomic<bool> is_down_{false};
    std::string last_words_; // written only while cut_ is false
    std::atomic<int> round_trips_{0};
    std::atomic<std::size_t> connections_{0};
    std::atomic<int> statements_{0};
    std::list<Line> lines_; // used only by thread_
    std::jthread thread_;
};

} // namespace rowq::test
