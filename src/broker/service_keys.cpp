// Claimed rows get in line and leave it: those of one partition key go into work one at a time, in claim order.
#include "broker/service.hpp"
#include "db/values.hpp"

#include <algorithm>
#include <iterator>
#include <utility>

namespace rowq::detail::broker {

namespace {

std::size_t size_of(const Content& content) {
    std::size_t size = db::size_of(content.payload) + content.headers.size();
    for (const auto& value : content.row) size += db::size_of(value);
    return size;
}

} // namespace

// What the claim that begins leaves out. False: nothing.
bool Service::pass_keys() const {
    if (!queue_->table.keyed()) return false;
    auto keys = keys_.keys();
    std::ranges::move(redeliveries_.delayed_keys(), std::back_inserter(keys));
    std::erase_if(keys, [](const Id& key) { return !db::is_text_id(std::get<std::string>(key)); });
    queue_->passed_keys->set(queue_->dialect.list_of(keys));
    return !keys_.empty();
}

// Before the lock is taken: a claim may bring hundreds, and all workers would wait.
Service::Arrivals Service::arrivals_of(claim::Claimed claimed) {
    Arrivals arrivals;
    arrivals.full = claimed.full;
    arrivals.everywhere = claimed.everywhere;
    arrivals.blocked = claimed.blocked;
    for (auto& held : claimed.rows) {
        arrivals.bytes += size_of(held->content);
        arrivals.jobs.push_back(std::make_shared<Job>(*this, std::move(held)));
    }
    return arrivals;
}

void Service::admit(std::shared_ptr<Job> job) {
    job->place = ++claimed_;
    if (has_batches()) keys_.join(*job);
    const bool lines_up = queue_->table.keyed() && !has_batches();
    if (!lines_up || keys_.enter(job)) ready_.push_back(std::move(job));
}

// Some row of it is still in work from an earlier claim, whose handler has lost it.
bool Service::repeats(const std::shared_ptr<Job>& job) const {
    const auto in_work = [&](const auto& one) { return in_work_.contains(one.get()); };
    return in_work(job) || std::ranges::any_of(job->others, in_work);
}

// Among those ready they would take the places of free workers for as long as that handler runs.
void Service::set_repeats_aside(std::size_t first) {
    const auto claimed = ready_.begin() + static_cast<std::ptrdiff_t>(first);
    const auto aside = std::stable_partition(
        claimed, ready_.end(), [&](const auto& job) { return !repeats(job); });
    std::move(aside, ready_.end(), std::back_inserter(repeats_));
    ready_.erase(aside, ready_.end());
}

// A batch goes on without those of its rows that repeat. Where a transaction holds them all, these go back, to be claimed again once it has ended.
void Service::part_repeats(std::size_t first, Jobs& back) {
    if (setup_.table.form() != Form::row_lock || around_.database.holds() != nullptr)
        return set_repeats_aside(first);
    const auto claimed = ready_.begin() + static_cast<std::ptrdiff_t>(first);
    const auto parted = std::stable_partition(
        claimed, ready_.end(), [&](const auto& job) { return !repeats(job); });
    if (parted == claimed) return; // they wait together
    std::move(parted, ready_.end(), std::back_inserter(back));
    ready_.erase(parted, ready_.end());
}

void Service::line_up(std::shared_ptr<Job> job) {
    job->waits_since = std::chrono::steady_clock::now();
    const auto behind =
        std::ranges::find_if(ready_, [&](const auto& ready) { return ready->place > job->place; });
    ready_.insert(behind, std::move(job));
}

// Due again at once, before all that it was before.
bool Service::keeps_place(const Job& job) const {
    using Kind = Outcome::Kind;
    return !job.outcome || job.outcome->kind() == Kind::retry ||
           (job.outcome->kind() == Kind::retry_after && !setup_.table.has(Role::retry_after));
}

// One that was never started may be claimed while the row is in work here.
void Service::leave_work(Job& job) {
    const auto place = in_work_.find(&job);
    if (place != in_work_.end() && *place == &job) in_work_.erase(place);
    auto next = keys_.leave(job, keeps_place(job));
    if (!next && repeats_.empty()) return;
    if (next) line_up(std::move(next));
    const auto again = std::stable_partition(
        repeats_.begin(), repeats_.end(), [&](const auto& other) { return repeats(other); });
    std::for_each(again, repeats_.end(), [&](auto& other) { line_up(std::move(other)); });
    repeats_.erase(again, repeats_.end());
    if (!job.worked) alert(); // else the worker that had the last comes for it
}

// To their places behind a row that has gone back to its own.
void Service::follow(KeyLines<Job>::Rows rows) noexcept try {
    if (rows.empty()) return;
    give_back_unstarted(
        {std::make_move_iterator(rows.begin()), std::make_move_iterator(rows.end())});
} catch (...) {
    return; // out of memory: they return when their leases end
}

} // namespace rowq::detail::broker
