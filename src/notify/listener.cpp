// The LISTEN connection: probing, heartbeats and reconnection.
#include "notify/listener.hpp"

#include "notify/notifier.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <random>
#include <utility>

namespace rowq::detail::notify {

namespace {

using namespace std::chrono_literals;

constexpr auto first_pause = 100ms;
constexpr auto max_pause = 5'000ms;

// Maximum time to wait for the probe notification that the listener sends to itself.
constexpr auto max_way = 5s;

// How often to check whether the pool has seen a demotion, and the backoff limit during one.
constexpr auto failover_check_interval = 1'000ms;

Error listener_on_read_only_server() {
    Error::Details details;
    details.retryable = true;
    details.cause = ErrorCause::read_only;
    return {
        ErrorCode::listen, "the server is read-only; reconnecting until the URL leads to a primary",
        std::move(details)};
}

std::string name_of_its_own() {
    std::random_device random;
    return fmt::format("rowq_{:08x}{:08x}", random(), random());
}

} // namespace

constexpr std::string_view Listener::poll_only_warning =
    "notifications do not arrive, possibly because of a proxy (such as PgBouncer with "
    "transaction pooling); jobs from other processes are found by polling";

Listener::Listener(
    db::Database& database, const sql::Dialect& dialect, const std::set<std::string>& channels,
    std::chrono::milliseconds interval, Reports reports)
    : database_(database),
      channels_(channels),
      own_channel_(name_of_its_own()),
      announce_(dialect.announce()),
      read_only_(dialect.read_only()),
      interval_(interval),
      reports_(std::move(reports)) {
    for (const auto& channel : channels) listen_.emplace_back(dialect.listen(channel));
    listen_.emplace_back(dialect.listen(own_channel_));
    std::unique_ptr<db::Connection> session;
    try {
        session = listen();
    } catch (const Error&) {
        session = nullptr; // the thread retries and reports the error
    }
    thread_ = std::jthread([this, first = std::move(session)](const std::stop_token& stop) mutable {
        run(std::move(first), stop);
    });
}

std::unique_ptr<db::Connection> Listener::listen() const {
    auto session = database_.connect_unpooled();
    std::vector<db::Call> calls;
    for (const auto& statement : listen_) calls.push_back(statement.call({}));
    calls.push_back(read_only_.call({}));
    if (session->run(calls).back().rows() > 0) throw listener_on_read_only_server();
    return session;
}

void Listener::run(std::unique_ptr<db::Connection> session, const std::stop_token& stop) {
    const std::stop_callback end(stop, [this] { stopped_.set(); });
    while (!stop.stop_requested()) {
        try {
            if (!session) {
                session = listen();
                for (const auto& channel : channels_) reports_.wake(channel, "");
            }
            if (hear(*session, stop)) return;
            // One missed probe may be a stalled server. Keep trying after the report, too.
            if (++missed_probes_ == 2) reports_.poll_only(poll_only_warning);
        } catch (const Error& error) {
            // Report once per outage, and only if reconnecting immediately has failed too.
            if (pause_ == first_pause) reports_.lost(error);
            if (error.cause() == ErrorCause::read_only)
                pause_ = std::min(pause_, failover_check_interval);
        }
        session.reset();
        stopped_.wait(-1, std::chrono::steady_clock::now() + pause_);
        pause_ = std::clamp<std::chrono::milliseconds>(pause_ * 2, first_pause, max_pause);
    }
}

// Sends a probe, then dispatches notifications. Returns true when asked to stop, and false if the
// probe does not arrive. Throws if the connection is lost or the server has turned read-only.
bool Listener::hear(db::Connection& session, const std::stop_token& stop) {
    query::Inputs to_itself;
    to_itself.channel = own_channel_;
    bool hears = false;
    const auto since = std::chrono::steady_clock::now();
    static_cast<void>(session.run(std::array{announce_.call(to_itself)}));
    auto next_look = std::chrono::steady_clock::now() +
                     std::min<std::chrono::milliseconds>(max_way, 2 * interval_);
    while (!stop.stop_requested()) {
        if (wake(session.notifications())) {
            hears = true;
            missed_probes_ = 0;
            pause_ = 0ms;
        }
        if (std::chrono::steady_clock::now() >= next_look) {
            if (!hears) return false;
            // Heartbeat: an empty transaction checks that the server still responds.
            static_cast<void>(
                session.run({}, {.begin = true, .commit = true, .limits = {.answer = interval_}}));
            next_look = std::chrono::steady_clock::now() + interval_;
            continue;
        }
        const auto now = std::chrono::steady_clock::now();
        if (database_.pool()->last_read_only() >= since && now >= since + failover_check_interval)
            throw listener_on_read_only_server();
        stopped_.wait(session.socket(), std::min(next_look, now + failover_check_interval));
    }
    return true;
}

// Wakes each notified queue once. Returns true if the listener's own probe was received.
bool Listener::wake(const std::vector<db::Notification>& heard) const {
    std::set<std::pair<std::string_view, std::string_view>> queues;
    for (const auto& one : heard) queues.emplace(one.channel, one.payload);
    const bool itself = queues.erase({own_channel_, ""}) > 0;
    for (const auto& [channel, group] : queues) reports_.wake(channel, group);
    return itself;
}

} // namespace rowq::detail::notify
