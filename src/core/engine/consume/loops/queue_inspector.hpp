// Finds out why a claim has found nothing, and reports what an operator should know.
#pragma once

#include "core/engine/claim/keys/key_watch.hpp"
#include "core/engine/consume/deliver/reporter.hpp"
#include "core/foundation/runtime/timeline.hpp"

#include <atomic>
#include <chrono>
#include <cstdint>
#include <mutex>
#include <set>

namespace rowq::detail::consume {

// Reports each finding once. SQLite can store ids that identify no row, and claims leave such rows
// out. In strict order, a dead job blocks its FIFO group. A kind may have no handler here.
//
// Thread safe; never call it with a lock held. The queries throw what the database throws.
class QueueInspector {
public:
    QueueInspector(
        const claim::Queue& queue, const Reporter& reporter, const claim::KeyWatch& watch) noexcept
        : queue_(queue), reporter_(reporter), watch_(watch) {}

    // Looks for due rows with invalid ids, and at most every ten seconds for the others.
    void inspect(const claim::Filter& filter);
    // Whether it is time to look again. Most claims at the pace find nothing, so they are rarely worth that.
    [[nodiscard]] bool is_due(bool is_paced) const noexcept;
    // The statement by which a poll asks for due jobs. While a look is due, that includes the jobs without a
    // handler, because no claim would follow otherwise.
    [[nodiscard]] const sql::Statement& poll_question(bool is_paced) const noexcept;
    // Whether no job is unfinished, counting delayed jobs and jobs in flight elsewhere. If so, reports
    // all rows that remain for one of these reasons.
    [[nodiscard]] bool is_drained(const claim::Filter& filter);

    // Call when this subscription has committed the outcome dead_letter().
    void job_died(const Content& job) noexcept;

private:
    using Time = runtime::Time;

    void report_invalid_ids(const query::Inputs& inputs);
    void report_unknown_kinds(const query::Inputs& inputs);
    void report_dead_heads(const query::Inputs& inputs);
    void warn_blocked(const Id& head, const std::string& group) const;

    const claim::Queue& queue_;
    const Reporter& reporter_;
    const claim::KeyWatch& watch_;
    std::atomic<std::int64_t> invalid_ids_reported_ = 0;
    std::atomic<Time> checked_at_ = Time::min();
    std::mutex mutex_; // guards all that follows
    std::set<std::string> reported_kinds_;
    std::set<Id> reported_heads_;
};

} // namespace rowq::detail::consume
