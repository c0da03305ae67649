// What a broker knows of a table's cancel requests, and how recent that knowledge is.
#pragma once

#include "core/engine/consume/loops/consumer.hpp"
#include "core/foundation/runtime/timeline.hpp"
#include "features/control/shared_state.hpp"

#include <atomic>
#include <chrono>
#include <memory>
#include <mutex>
#include <optional>
#include <vector>

namespace rowq::detail::control {

// No job starts on knowledge that is older than this. The poll normally keeps it younger.
inline constexpr std::chrono::milliseconds max_request_age{1'250};

// A reading shows every request that was committed before it began. Callers say how recent a reading
// they need. If the poll has not provided one, they read themselves and share the result, so a late
// poll costs them a round trip but hides no request. Thread safe.
class CancelRequests {
public:
    using Time = runtime::Time;
    using List = std::shared_ptr<const std::vector<CancelRequest>>; // in the order of `job`

    // The control tables, or null while they are missing or denied. The last reading then stands.
    [[nodiscard]] std::shared_ptr<const SharedState> tables() const;
    void set_tables(std::shared_ptr<const SharedState> tables);

    // Keeps a reading that began at `began`, unless a later one is known.
    void store(std::vector<CancelRequest> requests, Time began);
    // Reads the requests, unless a reading has begun since `since`. Throws Error if that fails.
    void refresh(Time since);

    [[nodiscard]] Time read_at() const noexcept { return read_at_; }
    [[nodiscard]] List known() const;
    // The known requests with this job id. Some may be for an earlier job with that id.
    [[nodiscard]] std::vector<CancelRequest> naming(const Id& job) const;

private:
    // These let most jobs pass without a lock.
    std::atomic<Time> read_at_{Time::min()};
    std::atomic<bool> has_tables_ = false;
    std::atomic<bool> any_ = false;

    std::mutex read_mutex_; // held across a reading; guards the next two members
    std::optional<Error> failure_;
    Time failure_began_;

    mutable std::mutex mutex_; // guards what follows
    std::shared_ptr<const SharedState> tables_;
    List requests_ = std::make_shared<const std::vector<CancelRequest>>();
};

// Applies the requests to the jobs that one subscription holds. The consumer owns the result.
[[nodiscard]] std::unique_ptr<consume::Cancels> cancels_of(
    const consume::Consumer& consumer, std::shared_ptr<CancelRequests> requests);

} // namespace rowq::detail::control
