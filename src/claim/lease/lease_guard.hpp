// Keeps leases valid while another session's row lock prevents their renewal.
#pragma once

#include "claim/queue.hpp"

#include <map>
#include <memory>
#include <set>

namespace rowq::detail::claim {

// No claim can take a locked row. But if its lease expires meanwhile, a claim could beat the next
// renewal once the lock ends. So the worker takes an advisory lock on the job, its guard, and claims
// leave a guarded lease alone. Unlike a renewal that waits for the row, a guard cannot deadlock with
// the handler, and one connection serves any number of jobs.
//
// A guard is itself a lease: the server ends its session unless hold() is called once per lease
// length, so a frozen worker loses its jobs as usual. The connection is not taken from the pool,
// and is open only while it is needed.
//
// Not thread safe.
class LeaseGuard {
public:
    explicit LeaseGuard(const Queue& queue) noexcept : queue_(queue) {}

    // Guards the jobs `ids` and no others, and returns those that are guarded. A job that is missing
    // from one result was unguarded for a while, even if the next result has it again. Returns none
    // after an error, and where a session cannot keep advisory locks.
    [[nodiscard]] std::set<Id> hold(const std::set<Id>& ids, const db::Limits& limits);
    [[nodiscard]] bool empty() const noexcept { return session_ == nullptr; }

private:
    void change_locks(
        const sql::LeasePlan::Guard& plan, const std::set<Id>& ids, const db::Limits& limits);

    const Queue& queue_;
    std::unique_ptr<db::Connection> session_;
    std::map<Id, Value> locks_;
};

} // namespace rowq::detail::claim
