// Rows that claims skip for a while because the database rejects their update.
#pragma once

#include "core/engine/claim/queue.hpp"
#include "core/foundation/runtime/timeline.hpp"

#include <chrono>
#include <functional>
#include <map>
#include <mutex>
#include <optional>
#include <vector>

namespace rowq::detail::claim {

// Whether a single row may have caused `error`, so that the statement could succeed without it.
[[nodiscard]] bool is_row_error(const Queue& queue, const Error& error);

// Like is_row_error, for the update that claims rows: a trigger may raise almost any SQLSTATE.
[[nodiscard]] bool is_rejected_update(const Queue& queue, const Error& error);

// Thread safe.
class SkippedRows {
public:
    SkippedRows(const Queue& queue, ErrorCallback report);

    // Skips the row until its next retry. Reports the first error of each row; there is none if a
    // trigger silently ignored the update. Returns whether this was that first error.
    bool add(const Id& id, const std::optional<Error>& cause);

    // The rows to skip now.
    [[nodiscard]] std::vector<Id> ids() const;
    [[nodiscard]] bool empty() const;
    // Some of the rows that are skipped or were until a moment ago, and why.
    [[nodiscard]] std::map<Id, std::string> reasons(std::size_t limit) const;

    // Adds the skipped rows to those that a statement excludes.
    void exclude_from(Inputs& inputs) const;

private:
    using Time = runtime::Time;
    struct Entry {
        Time retry_at;
        std::string error; // empty until one has been reported
    };

    const Queue& queue_;
    const ErrorCallback report_;
    mutable std::mutex mutex_;
    std::map<Id, Entry> entries_;
    Time last_retry_at_;
};

} // namespace rowq::detail::claim
