#include "features/limits/due_keys.hpp"

#include "core/foundation/base/value_conversions.hpp"

#include <algorithm>
#include <array>
#include <utility>

namespace rowq::detail::limits {

DueKeys::Found DueKeys::at_front(const claim::Filter& filter) const {
    constexpr std::size_t max_jobs = 100;
    if (watch_.is_on()) return {};
    auto inputs = queue_.inputs(filter);
    inputs.limit = max_jobs;
    auto results = queue_.read(std::array{query::bind(plan_.front, inputs)});
    const auto& keys = results.front().values; // one for each job
    Found found{{}, keys.size() < max_jobs};
    for (const Value& key : keys) {
        if (std::ranges::count(found.keys, key) > 0) continue;
        found.keys.push_back(key);
        if (found.is_last && std::ranges::count(keys, key) == 1) found.with_one_job.push_back(key);
    }
    return found;
}

std::size_t DueKeys::pace() const {
    constexpr std::size_t min_step = 32;
    const auto earned = (queue_.timeline.now() - last_step_) / std::chrono::microseconds(200);
    return std::clamp(static_cast<std::size_t>(earned), min_step, max_step);
}

// On MySQL a page is a number of rows, which may all have one key. So this reads several pages.
DueKeys::Found DueKeys::next(
    const claim::Filter& filter, std::size_t count, std::span<const Value> known) {
    constexpr int max_pages = 4;
    if (watch_.is_on()) return next_candidates(count);
    auto inputs = queue_.inputs(filter);
    std::vector<Id> skipped;
    for (const Value& key : known) {
        if (auto id = as_id(key); id && plan_.key_is_due && !std::holds_alternative<Bytes>(key))
            skipped.push_back(std::move(*id));
    }
    if (!skipped.empty()) inputs.partition_keys = queue_.dialect.list_of(skipped);
    Found found;
    std::size_t examined = 0;
    for (int page = 0; page < max_pages && examined < count && !found.is_last; ++page)
        examined += read_page(inputs, count, found);
    last_step_ = queue_.timeline.now();
    return found;
}

// Returns the number of keys in the page.
std::size_t DueKeys::read_page(query::Inputs inputs, std::size_t limit, Found& found) {
    // The next page skips the rest of a large key, so reading more of its rows gains nothing.
    constexpr std::size_t rows_among_large_keys = 64;
    if (keys_are_large_) limit = std::min(limit, rows_among_large_keys);
    inputs.limit = static_cast<std::int64_t>(limit);
    inputs.key = after_.value_or(Null{});
    claim::ClaimCalls calls{query::bind(after_ ? plan_.next_page : plan_.first_page, inputs)};
    if (!after_ && plan_.null_is_due) calls.push_back(query::bind(*plan_.null_is_due, inputs));
    if (last_key_is_open_) calls.push_back(query::bind(plan_.key_is_due.value(), inputs));
    auto results = queue_.read(calls);
    if (results.size() > 1 && as_integer(results.back().at(0, 0)) == 1)
        found.keys.push_back(inputs.key);
    auto& page = results.front();
    std::int64_t size = 0;
    bool is_due = false;
    for (std::size_t row = 0; row < page.rows(); ++row) {
        inputs.key = page.at(row, 0);
        is_due = as_integer(page.at(row, 1)) == 1;
        if (is_due) found.keys.push_back(inputs.key);
        size += as_integer(page.at(row, 2)).value_or(1);
        // A full page may end within the jobs of its last key.
        if (is_due && size < inputs.limit && as_bool(page.at(row, 3)) == true)
            found.with_one_job.push_back(inputs.key);
    }
    found.is_last = size < inputs.limit;
    if (page.rows() > 0) keys_are_large_ = page.rows() == 1 && !found.is_last;
    last_key_is_open_ = !found.is_last && !is_due && plan_.key_is_due;
    after_ = found.is_last ? std::nullopt : std::optional(std::move(inputs.key));
    return page.rows();
}

bool DueKeys::has_jobs_without_key() const {
    if (!plan_.null_is_due) return false;
    const auto is_due = queue_.read(std::array{query::bind(*plan_.null_is_due, queue_.inputs())});
    return as_integer(is_due.front().at(0, 0)) == 1;
}

DueKeys::Found DueKeys::next_candidates(std::size_t count) {
    Found found;
    if (!after_candidate_ && has_jobs_without_key()) found.keys.emplace_back();
    const auto examined = watch_.examine({.after = after_candidate_}, count);
    for (const Id& key : examined.free) found.keys.push_back(key.to_value());
    after_candidate_ = examined.last;
    found.is_last = !after_candidate_;
    last_step_ = queue_.timeline.now();
    return found;
}

} // namespace rowq::detail::limits
