// The LISTEN connection: probing, heartbeats and reconnection.
#include "core/engine/notify/listener.hpp"

#include "core/foundation/base/backoff.hpp"
#include "core/storage/sql/dialect.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <utility>

namespace rowq::detail::notify {

namespace {

using namespace std::chrono_literals;

// Maximum time to wait for the probe notification that the listener sends to itself.
constexpr auto probe_timeout = 5'000ms;

// How often the listener checks whether a pooled connection has found the server read-only.
constexpr auto failover_check_interval = 1'000ms;

Error listener_on_read_only_server() {
    Error::Details details;
    details.retryable = true;
    details.cause = ErrorCause::read_only;
    return {
        ErrorCode::listen,
        "the server is read-only; the listener reconnects until it finds a primary",
        std::move(details)};
}

} // namespace

Listener::Listener(
    db::Database& database, const std::set<std::string>& channels,
    std::chrono::milliseconds interval, Callbacks callbacks)
    : database_(database),
      probe_channel_(fmt::format("rowq_{:016x}", runtime::random_number())),
      unlisten_(sql::dialect_for(database.kind()).unlisten().value()),
      notify_(sql::dialect_for(database.kind()).notify().value()),
      read_only_(sql::dialect_for(database.kind()).read_only().value()),
      interval_(std::clamp(interval, 1'000ms, 30'000ms)),
      callbacks_(std::move(callbacks)),
      service_(runtime::Runtime(), [this](auto) { return step(); }) {
    const auto& dialect = sql::dialect_for(database.kind());
    for (const auto& channel : channels) listen_.emplace_back(dialect.listen(channel).value());
    listen_.emplace_back(dialect.listen(probe_channel_).value());
    try {
        first_session_ = listen();
    } catch (const Error&) {
        first_session_ = nullptr; // the first step retries and reports the error
    }
    service_.start();
}

// Also sends itself a test notification, the probe.
std::unique_ptr<db::Pool::Loan> Listener::listen() {
    auto session = database_.connect_unpooled();
    std::vector<db::Call> calls;
    for (const auto& statement : listen_) calls.push_back(query::bind(statement, {}));
    calls.push_back(query::bind(read_only_, {}));
    if (session->run(calls).back().rows() > 0) throw listener_on_read_only_server();
    query::Inputs probe;
    probe.channel = probe_channel_;
    static_cast<void>(session->run(std::array{query::bind(notify_, probe)}));
    return std::make_unique<db::Pool::Loan>(*database_.pool(), std::move(session), interrupted_);
}

runtime::Time Listener::step() {
    constexpr Backoff backoff{100ms, 5s};
    const auto stop = service_.stop_token();
    const std::stop_callback end(stop, [this] { interrupted_.set(); });
    try {
        auto session = std::move(first_session_);
        if (!session) {
            session = listen();
            callbacks_.resumed();
        }
        if (receive(*session, stop)) return runtime::never;
        // Our test notification did not arrive. One miss may be a stalled server, so fall back to
        // polling only on the second. Keep trying to listen either way.
        if (++missed_probes_ == 2) callbacks_.poll_only();
    } catch (const Error& error) {
        // Report once per outage, and only if reconnecting immediately has failed too.
        if (reconnects_ == 1) callbacks_.lost(error);
        // During a failover, keep the reconnect backoff below one second.
        if (error.cause() == ErrorCause::read_only) reconnects_ = std::min(reconnects_, 4);
    }
    const int earlier = reconnects_++;
    return service_.timeline().now() + (earlier > 0 ? backoff.delay(earlier) : 0us);
}

// Dispatches notifications. Returns true when
// asked to stop, false if the probe is lost. Throws on a disconnect or a read-only server.
bool Listener::receive(db::Pool::Loan& loan, const std::stop_token& stop) {
    const auto& timeline = service_.timeline();
    bool probe_received = false;
    bool listens = true;
    TrafficMeter traffic;
    const auto since = timeline.now();
    auto next_heartbeat = timeline.now() + std::min(probe_timeout, 2 * interval_);
    for (interrupted_.clear(); !stop.stop_requested(); interrupted_.clear()) {
        int socket = -1;
        std::vector<db::Notification> arrived;
        const auto now = timeline.now();
        loan.if_unused([&](db::Connection& connection) {
            if (probe_received && now >= next_heartbeat) {
                check_server(connection);
                next_heartbeat = timeline.now() + 3 * interval_;
            }
            if (listens != traffic.listens()) set_listening(connection, listens = !listens);
            arrived = connection.notifications();
            socket = connection.socket();
        });
        if (std::erase_if(arrived, [&](const auto& one) { return one.channel == probe_channel_; }) >
            0) {
            probe_received = true;
            missed_probes_ = 0;
            reconnects_ = 0;
        }
        const bool was_paused = traffic.is_paused();
        const std::size_t jobs = arrived.empty() ? 0 : callbacks_.received(arrived);
        // A sample must not end before it has begun, as it could while the pool uses the connection.
        if (listens == traffic.listens()) traffic.update(jobs, now);
        if (traffic.is_paused() && !was_paused) callbacks_.paused();
        if (was_paused && !traffic.is_paused()) callbacks_.resumed();
        if (socket >= 0 && !probe_received && now >= next_heartbeat) return false;
        if (timeline.from_real(database_.pool()->last_read_only()) >= since &&
            now >= since + failover_check_interval)
            throw listener_on_read_only_server();
        if (socket >= 0 && listens != traffic.listens()) continue;
        auto next_check = now + failover_check_interval;
        if (listens == traffic.listens()) next_check = std::min(next_check, traffic.next_update());
        const auto until = socket >= 0 ? std::min(next_heartbeat, next_check) : next_check;
        interrupted_.wait(socket, timeline.deadline(until).time());
    }
    return true;
}

void Listener::set_listening(db::Connection& session, bool listens) const {
    std::vector<db::Call> calls;
    for (const auto& statement : listens ? std::span(listen_) : std::span(&unlisten_, 1))
        calls.push_back(query::bind(statement, {}));
    static_cast<void>(session.run(calls, {.limits = {.response = interval_}}));
}

// Throws unless the server still responds, and is still the primary.
void Listener::check_server(db::Connection& session) const {
    const std::array calls{query::bind(read_only_, {})};
    if (session.run(calls, {.limits = {.response = interval_}}).front().rows() == 0) return;
    // The pooled connections in use may all have been opened after the failover.
    database_.pool()->report_read_only();
    throw listener_on_read_only_server();
}

} // namespace rowq::detail::notify
