// One thread per node, so that a frozen node blocks only its own.
#include "write_probe.hpp"

#include "support/eventually.hpp"
#include "support/history.hpp"

#include <algorithm>
#include <chrono>
#include <stdexcept>

namespace rowq::test::clusters {

using namespace std::chrono_literals;

namespace {

// A session whose connection has ended may return no rows instead of throwing.
bool succeeds(Session& session, const std::string& sql) {
    try {
        return session.number(sql + "; SELECT 1") == 1;
    } catch (const std::runtime_error&) {
        return false;
    }
}

} // namespace

WriteProbe::WriteProbe(const Cluster& cluster) {
    cluster.connect(1)->run("CREATE TABLE probe(node int PRIMARY KEY, writes int);"
                            "INSERT INTO probe VALUES (1, 0), (2, 0), (3, 0)");
    for (const int node : nodes) {
        threads_.emplace_back(
            [this, &cluster, node](const std::stop_token& stop) { probe(cluster, node, stop); });
    }
}

WriteProbe::Write WriteProbe::first_write(std::int64_t since, int except) const {
    Write first;
    const auto found = [&] {
        const std::lock_guard lock(mutex_);
        const auto match = std::ranges::find_if(writes_, [&](const Write& write) {
            return write.sent > since && write.node != except;
        });
        if (match != writes_.end()) first = *match;
        return match != writes_.end();
    };
    if (!eventually(2min, found, 50ms)) throw std::runtime_error("no node accepts writes");
    return first;
}

void WriteProbe::probe(const Cluster& cluster, int node, const std::stop_token& stop) {
    const std::string update =
        "UPDATE probe SET writes = writes + 1 WHERE node = " + std::to_string(node);
    std::unique_ptr<Session> session;
    for (; !stop.stop_requested(); std::this_thread::sleep_for(100ms)) {
        try {
            if (!session) session = cluster.connect(node);
            const auto sent = monotonic_ns();
            if (succeeds(*session, update)) {
                const std::lock_guard lock(mutex_);
                writes_.push_back({node, sent, monotonic_ns()});
            } else if (!succeeds(*session, "SELECT 1")) { // a standby keeps its session
                session.reset();
            }
        } catch (const std::runtime_error&) {
            session.reset();
        }
    }
}

} // namespace rowq::test::clusters
