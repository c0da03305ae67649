#include "core/engine/claim/keys/new_jobs.hpp"

#include "core/foundation/base/value_conversions.hpp"

#include <algorithm>
#include <array>

namespace rowq::detail::claim {

constexpr std::size_t new_jobs_per_page = 5'000;

// The most recent gaps may be those of transactions that are still open.
bool NewJobs::start() {
    constexpr std::int64_t recent_rows = 50'000;
    constexpr std::size_t recent_gaps = 16;
    const auto& cached = queue_.key_survey.value().cached_ids;
    if (cached && queue_.read(std::array{query::bind(*cached, {})}).front().rows() > 0)
        return false;
    const auto recent = queue_
                            .read(std::array{query::bind(
                                queue_.key_survey.value().recent_id, {.limit = recent_rows})})
                            .front();
    unseen_ = UnseenIds(recent.rows() > 0 ? as_integer(recent.at(0, 0)).value_or(0) : 0);
    read([](const Value&) {});
    unseen_.keep_newest_gaps(recent_gaps);
    return true;
}

void NewJobs::read(const Visit& visit) {
    constexpr std::size_t max_ids = 500; // MariaDB turns a list of 1,000 into a join
    // A single writer commits in the order of its ids.
    if (queue_.dialect.capabilities().single_writer) unseen_.keep_newest_gaps(0);
    const auto reading = unseen_.begin(queue_.timeline.now());
    auto ranges = reading.ranges;
    ranges.push_back({unseen_.highest(), INT64_MAX});
    std::vector<db::Call> calls;
    for (std::span rest(reading.ids); !rest.empty();) {
        const auto ids = rest.first(std::min(rest.size(), max_ids));
        rest = rest.subspan(ids.size());
        auto inputs = queue_.inputs();
        inputs.ids = queue_.dialect.list_of(std::vector<Id>(ids.begin(), ids.end()));
        calls.push_back(query::bind(queue_.key_survey.value().listed_jobs, inputs));
    }
    while (!ranges.empty()) {
        const std::size_t lists = calls.size();
        for (const auto& range : ranges) calls.push_back(range_call(range));
        const auto pages = queue_.read(std::exchange(calls, {}));
        const auto now = queue_.timeline.now();
        const auto asked = std::exchange(ranges, {});
        for (std::size_t i = 0; i < pages.size(); ++i) {
            std::int64_t id = 0;
            for (std::size_t row = 0; row < pages[i].rows(); ++row) {
                id = as_integer(pages[i].at(row, 0)).value_or(INT64_MAX);
                const Value& key = pages[i].at(row, 1);
                if (unseen_.see(id, now) && !std::holds_alternative<Null>(key)) visit(key);
            }
            if (i >= lists && pages[i].rows() == new_jobs_per_page)
                ranges.push_back({id, asked[i - lists].last});
        }
    }
    unseen_.finish(reading);
}

db::Call NewJobs::range_call(const UnseenIds::Range& range) const {
    const Position after{.id = range.after};
    auto inputs = queue_.inputs();
    inputs.cursor = &after;
    inputs.id = range.last;
    inputs.limit = new_jobs_per_page;
    return query::bind(queue_.key_survey.value().jobs_in_range, inputs);
}

} // namespace rowq::detail::claim
