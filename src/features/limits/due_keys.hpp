// Finds the partition keys that have due jobs, without reading all of those jobs.
#pragma once

#include "core/engine/claim/keys/key_watch.hpp"
#include "core/foundation/runtime/timeline.hpp"

#include <cstddef>
#include <optional>
#include <span>
#include <vector>

namespace rowq::detail::limits {

// Takes no locks, so a job that another session holds under a row or advisory lock counts as due.
// NULL is a key of its own. While the KeyWatch is on, only its candidates are examined. The methods throw Error. Not thread safe.
class DueKeys {
public:
    // `queue` must have key plans. Both must outlive this object.
    DueKeys(const claim::Queue& queue, claim::KeyWatch& watch)
        : queue_(queue), plan_(queue.key_plans.value().search), watch_(watch) {}

    static constexpr std::size_t max_step = 4'096; // of next()
    static constexpr std::size_t max_known = 256;

    struct Found {
        std::vector<Value> keys;
        bool is_last = false;                 // no further keys follow
        std::vector<Value> with_one_job = {}; // some of `keys`
    };

    // Reads the keys of the first due jobs of the queue. If few jobs are due, that finds all keys
    // in one statement, however many other keys have delayed jobs.
    [[nodiscard]] Found at_front(const claim::Filter& filter) const;

    // Examines about `count` keys in the order of the key index, starting where the previous call
    // ended. After the last key, the next call starts again at the first. It may leave out the
    // keys that are `known`.
    [[nodiscard]] Found next(
        const claim::Filter& filter, std::size_t count, std::span<const Value> known = {});
    // The `count` with which a search beside other work covers 5,000 keys a second. It depends on
    // the time since the last step, so that slow handlers do not slow the search.
    [[nodiscard]] std::size_t pace() const;
    [[nodiscard]] bool has_jobs_without_key() const; // that are due; this call is thread safe
    [[nodiscard]] bool at_first_key() const noexcept {
        return watch_.is_on() ? !after_candidate_ : !after_;
    }

private:
    [[nodiscard]] std::size_t read_page(query::Inputs inputs, std::size_t limit, Found& found);
    [[nodiscard]] Found next_candidates(std::size_t count);

    const claim::Queue& queue_;
    const sql::KeySearchPlan& plan_;
    claim::KeyWatch& watch_;
    std::optional<Id> after_candidate_;
    std::optional<Value> after_;    // the last key examined
    bool last_key_is_open_ = false; // the page covered only some jobs of that key, and none was due
    runtime::Time last_step_{};
    bool keys_are_large_ = false; // one key filled the previous page
};

} // namespace rowq::detail::limits
