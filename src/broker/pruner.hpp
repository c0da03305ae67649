// Deletes the done or the dead jobs of one subscription once they are old enough.
#pragma once

#include "consume/consumer.hpp"
#include "sql/bulk_changes.hpp"

#include <chrono>
#include <optional>
#include <span>

namespace rowq::detail::broker {

// Walks through the table in id order, one small page per step, so it needs no other index and no
// statement reads many rows. Not thread safe.
class Pruner {
public:
    using Duration = std::chrono::steady_clock::duration;

    // `state` is done or dead. Throws `invalid_config` if the subscription cannot prune such jobs.
    // The consumer must outlive the pruner.
    Pruner(const consume::Consumer& consumer, JobState state, std::chrono::milliseconds age);

    struct Progress {
        std::size_t deleted = 0;
        bool finished = false; // the next step starts a new pass
    };
    // Examines one page. Throws Error if the database fails; the next step then skips the page if
    // it could be read, so that a row that cannot be deleted does not stop the pass. After a lock
    // timeout, it tries the page again.
    Progress step();

    // The time between passes: a tenth of the age, from 1 s to 1 h.
    [[nodiscard]] Duration interval() const noexcept;
    [[nodiscard]] const consume::Reporter& reporter() const noexcept {
        return consumer_.reporter();
    }

private:
    void check() const;
    [[nodiscard]] sql::JobView view() const;
    std::size_t remove(const sql::BulkStatements& statements, std::span<const Id> ids) const;
    [[nodiscard]] std::vector<db::Call> calls_for(
        const sql::Statement& statement, std::span<const Id> ids) const;

    const consume::Consumer& consumer_;
    const claim::Queue& queue_ = consumer_.queue();
    JobState state_;
    std::chrono::milliseconds age_;
    std::optional<query::Position> cursor_;
};

} // namespace rowq::detail::broker
