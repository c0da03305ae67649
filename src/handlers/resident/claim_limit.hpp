// A job that is claimed for a worker that has not connected would hold its slot of a limit, start later than its
// rate has planned, and be kept from other hosts. So the broker is told how many workers it can use.
#pragma once

#include <functional>
#include <map>
#include <mutex>
#include <optional>
#include <vector>

namespace rowq::handlers::resident {

class Workers;

// The limit of one worker pool, or of a subscription that has none. A claim cannot choose among the kinds of its
// subscription, so the command with the fewest workers decides. Thread safe.
class ClaimLimit {
public:
    // `has_other_handlers`: some jobs need none of the commands that report here.
    ClaimLimit(std::size_t workers, bool has_other_handlers)
        : workers_(workers), has_other_handlers_(has_other_handlers) {}

    // Takes the result of worker_limit_of(), for each of the subscriptions.
    void apply_to(std::function<void(std::size_t)> subscription);
    // `usable` is empty while the command cannot be started. It then holds up no other handler.
    void report(const Workers& command, std::optional<std::size_t> usable);

private:
    const std::size_t workers_;
    const bool has_other_handlers_;
    std::mutex mutex_; // guards what follows
    std::map<const Workers*, std::optional<std::size_t>> commands_;
    std::vector<std::function<void(std::size_t)>> subscriptions_;
    std::size_t limit_ = 0;
};

} // namespace rowq::handlers::resident
