#include "features/workflow/journal.hpp"

#include <algorithm>

namespace rowq::detail::workflow {

namespace {

constexpr std::int64_t max_position = INT64_MAX - INT32_MAX; // rows are untrusted

// Adds a failure to `changes` unless it is stored in this state.
void change_failure(Record& failure, Record::State state, std::vector<Record>& changes) {
    if (failure.state == state && failure.stored_as == failure.ended) return;
    failure.state = state;
    changes.push_back(failure);
    failure.stored_as = failure.ended;
}

} // namespace

Journal::Journal(std::string incarnation, std::vector<Record> stored)
    : incarnation_(std::move(incarnation)) {
    std::ranges::sort(stored, {}, &Record::ended);
    for (auto& record : stored) {
        if (record.name.incarnation != incarnation_) continue;
        if (record.state == Record::State::done && !record.name.is_internal() &&
            !record.name.is_deadline())
            latest_ = record.name;
        if (record.state == Record::State::done && record.follows_unrecorded_error)
            compensation_ = Record{.name = record.name, .ended = record.ended};
        add(std::exchange(record, {}));
    }
}

void Journal::add(const Record& stored) {
    last_position_ = std::max(last_position_, std::min(stored.ended, max_position));
    auto& uses = uses_[{stored.name.type, stored.name.name}];
    uses.unused[stored.name.occurrence] = stored;
    if (!stored.arguments.empty())
        uses.by_arguments.emplace(stored.arguments, stored.name.occurrence);
}

std::optional<Record> Journal::find(const StepName& name) const {
    const auto uses = uses_.find({name.type, name.name});
    if (uses == uses_.end() || !uses->second.unused.contains(name.occurrence)) return std::nullopt;
    return uses->second.unused.at(name.occurrence);
}

std::vector<StoredAnswer> Journal::unused_answers(std::int64_t now) const {
    std::vector<StoredAnswer> answers;
    for (const auto& [key, uses] : uses_) {
        for (const auto& [occurrence, record] : uses.unused) {
            const auto& name = record.name;
            if (record.state == Record::State::retry || name.is_internal() || name.is_deadline() ||
                name.type == StepName::Type::parents)
                continue;
            if (const auto position = record.answer_position();
                position <= std::max(now, last_position_))
                answers.push_back({position, name.name});
        }
    }
    std::ranges::sort(answers, {}, &StoredAnswer::position);
    return answers;
}

std::optional<StepName> Journal::skipped_compensation(const Branch& branch) const {
    if (!compensation_ || branches_past_compensation_.contains(Branch::main) ||
        branches_past_compensation_.contains(branch.id))
        return std::nullopt;
    return compensation_->name;
}

std::int64_t Journal::next_position(std::int64_t serial) {
    return last_position_ = std::max(last_position_ + 1, std::min(serial, max_position));
}

// Arguments come before the order, so that a loop over a set finds each item's own record.
Journal::Use Journal::next(
    StepName::Type type, const std::string& name, const Arguments& arguments,
    const Branch& branch) {
    branches_.try_emplace(branch.id, branches_.size());
    if (!branch.is_in_catch) branches_with_failures_.erase(branch.id);
    if (!branch.is_in_catch && branch.id == Branch::main) has_had_failure_ = false;
    auto& uses = uses_[{type, name}];
    if (uses.first_differed) return {{.name = {incarnation_, type, 0, name}}, true};
    while (uses.taken_early.erase(uses.next) > 0) ++uses.next;
    const bool is_only_use = uses.next == 0 && uses.taken_early.empty() && uses.unused.size() == 1;

    auto occurrence = uses.next;
    const auto in_turn = uses.unused.find(occurrence);
    const bool in_turn_fits_any = in_turn != uses.unused.end() && in_turn->second.arguments.empty();
    if (const auto same = uses.by_arguments.lower_bound({arguments.hash, 0});
        same != uses.by_arguments.end() && same->first == arguments.hash && !in_turn_fits_any)
        occurrence = same->second;
    uses.taken_early.insert(occurrence);

    Record record{.name = {incarnation_, type, occurrence, name}, .state = Record::State::retry};
    if (auto stored = uses.unused.extract(occurrence)) record = std::move(stored.mapped());
    uses.by_arguments.erase({record.arguments, occurrence});
    if (record.state == Record::State::retry) {
        record.arguments = arguments.hash;
        record.follows_unrecorded_error = type == StepName::Type::step &&
                                          branch.id == Branch::main && branch.is_in_catch &&
                                          !has_had_failure_;
        return {std::move(record)};
    }
    const bool differ =
        !arguments.hash.empty() && !record.arguments.empty() && arguments.hash != record.arguments;
    if (differ && !(arguments.are_inferred && is_only_use)) return {std::move(record), true};
    uses.first_differed = differ;
    if (compensation_ && record.ended == compensation_->ended) compensation_.reset();
    // A parallel step that was already running during the compensation may belong to the abandoned path.
    const auto reached = branch.id == Branch::main ? record.ended : record.began;
    if (compensation_ && reached >= compensation_->ended)
        branches_past_compensation_.insert(branch.id);
    has_had_failure_ |= record.state != Record::State::done;
    if (record.state == Record::State::handled) branches_with_failures_.insert(branch.id);
    return {std::move(record)};
}

void Journal::open_failure(Record failure, const Branch& branch) {
    branches_with_failures_.insert(branch.id);
    has_had_failure_ = true;
    open_.push_back({std::move(failure), branch.id, branches_.size(), branch.progress});
    if (branch.progress) branch.progress->has_open_failure = true;
}

bool Journal::acts_on(const Branch& branch, const OpenFailure& failure) const {
    if (branch.id == failure.branch || branch.id == Branch::main) return true;
    // A branch that catches an exception without having had a failure has joined another branch.
    if (branch.is_in_catch && !branches_with_failures_.contains(branch.id)) return true;
    const bool is_new = branches_.at(branch.id) >= failure.earlier_branches;
    if (!branch.follows_failures_up_to) return is_new;
    return failure.record.ended <= *branch.follows_failures_up_to ||
           (is_new && failure.branch == Branch::main);
}

std::vector<Record> Journal::before_new_work(const Branch& branch) {
    using enum Record::State;
    std::vector<Record> changes;
    for (auto& failure : open_) {
        const bool is_handled = acts_on(branch, failure);
        change_failure(failure.record, is_handled ? handled : seen, changes);
        if (is_handled && failure.progress) failure.progress->has_open_failure = false;
    }
    std::erase_if(
        open_, [](const OpenFailure& one) { return one.record.state == Record::State::handled; });
    return changes;
}

Journal::Changes Journal::settle(lifecycle::Event event) {
    using Event = lifecycle::Event;
    auto state = Record::State::retry;
    if (event == Event::wait) state = Record::State::seen;
    if (event == Event::ack || event == Event::drop) state = Record::State::handled;
    Changes changes;
    for (auto& failure : std::exchange(open_, {})) {
        change_failure(failure.record, state, changes.stored);
        // A redrive begins the wait anew, and so finds an event that has come late. A retry does not,
        // because that would multiply the timeout by the job's attempts.
        const auto name = failure.record.name.deadline();
        if (auto deadline = name && event == Event::die ? find(*name) : std::nullopt)
            changes.removed.push_back(std::move(*deadline));
    }
    return changes;
}

} // namespace rowq::detail::workflow
