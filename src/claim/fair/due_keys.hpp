// Finds the partition keys that have due jobs, without reading all of those jobs.
#pragma once

#include "claim/queue.hpp"

#include <cstddef>
#include <optional>
#include <span>
#include <vector>

namespace rowq::detail::claim {

// Takes no locks, so a job that another session holds under a row or advisory lock counts as due.
// NULL is a key of its own. The methods throw Error. Not thread safe.
class DueKeys {
public:
    // `queue` must have key plans, and outlive this object.
    explicit DueKeys(const Queue& queue) : queue_(queue), plan_(queue.key_plans.value().search) {}

    struct Found {
        std::vector<Value> keys;
        bool is_last = false; // no further keys follow
    };

    // Reads the keys of the first due jobs of the queue. If few jobs are due, that finds all keys
    // in one statement, however many other keys have delayed jobs.
    [[nodiscard]] Found at_front() const;

    // Examines about `count` keys in the order of the key index, starting where the previous call
    // ended. After the last key, the next call starts again at the first.
    [[nodiscard]] Found next(std::size_t count);
    [[nodiscard]] bool at_first_key() const noexcept { return !after_; }

private:
    [[nodiscard]] std::size_t read_page(std::size_t limit, Found& found);
    [[nodiscard]] db::Results read(std::span<const db::Call> calls) const;

    const Queue& queue_;
    const sql::KeySearchPlan& plan_;
    std::optional<Value> after_;  // the last key examined
    bool keys_are_large_ = false; // one key filled the previous page
};

} // namespace rowq::detail::claim
