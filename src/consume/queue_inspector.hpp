// Queries that a subscription sends after a claim has found nothing.
#pragma once

#include "claim/queue.hpp"
#include "consume/reporter.hpp"

#include <atomic>
#include <cstdint>

namespace rowq::detail::consume {

// Thread safe. All members throw what the database throws.
class QueueInspector {
public:
    QueueInspector(const claim::Queue& queue, const Reporter& reporter) noexcept
        : queue_(queue), reporter_(reporter) {}

    // Whether no job is unfinished, counting delayed jobs and jobs in flight elsewhere.
    [[nodiscard]] bool is_empty() const;

    // SQLite can store ids that identify no row, and claims leave such rows out. These report them:
    // once for due rows, and again at the end of a drain if there are more.
    void report_invalid_ids_once();
    void report_all_invalid_ids();

private:
    void report_invalid_ids(const query::Inputs& inputs);

    const claim::Queue& queue_;
    const Reporter& reporter_;
    std::atomic<std::int64_t> invalid_ids_reported_ = 0;
};

} // namespace rowq::detail::consume
