#include "features/workflow/journal.hpp"

#include <rowq/internal/text.hpp>

#include <fmt/format.h>

#include <algorithm>

namespace rowq::detail::workflow {

namespace {

[[noreturn]] void reject_departure(const std::string& what) {
    throw JobFailure(fmt::format(
        "the replay departs from the job's journal, because {}. Either code outside the steps has "
        "taken another path: move what it depends on into a step. Or a deploy has changed the "
        "steps: declare that with added() or removed()",
        what));
}

Record new_member(const Record& call, std::string name) {
    Record member{.key = call.key, .call = call.call, .state = Record::State::open};
    member.key.name = std::move(name);
    return member;
}

// A reopened record gets all its attempts, or its whole timeout, again.
void start_afresh(Record& record) {
    if (record.state != Record::State::reopened) return;
    record.value.reset();
    record.until.reset();
    record.failed_attempts = 0;
}

// A wait for jobs is stored under their ids, which a declaration cannot know.
bool is_named(const CallName& call, const std::string& name, const std::string& key) {
    return call.type == CallName::Type::jobs ? name == "jobs"
                                             : call.name == name && call.key == key;
}

void compare_members(const Entry& stored, const std::vector<std::string>& members) {
    const auto reject = [&](const char* how, const std::string& name) {
        reject_departure(
            fmt::format("{} {} \"{}\"", stored.record.call.described(), how, printable(name)));
    };
    const std::set asked(members.begin(), members.end());
    for (const auto& name : asked) {
        if (!stored.members.contains(name)) reject("now include", name);
    }
    for (const auto& [name, member] : stored.members) {
        if (!asked.contains(name)) reject("no longer include", name);
    }
}

} // namespace

bool Entry::has_ended() const {
    return record.has_ended() &&
           std::ranges::all_of(members, [](const auto& one) { return one.second.has_ended(); });
}

Journal::Journal(std::string incarnation, std::vector<Record> stored)
    : incarnation_(std::move(incarnation)) {
    std::erase_if(stored, [&](const Record& one) {
        return one.key.type != RecordKey::Type::entry || one.key.incarnation != incarnation_;
    });
    std::ranges::sort(
        stored, {}, [](const Record& one) { return std::tie(one.key.position, one.key.name); });
    for (auto& record : stored) {
        start_afresh(record);
        if (!record.key.name.empty()) { // a member follows its call
            if (end_ == record.key.position + 1 && !ahead_.empty())
                ahead_.back().members[record.key.name] = record;
            continue;
        }
        end_ = record.key.position + 1;
        auto& entry = ahead_.emplace_back(Entry{std::move(record)});
        if (entry.record.call.type != CallName::Type::parallel || !entry.record.value) continue;
        for (std::string_view names = *entry.record.value; !names.empty();) {
            const auto name = take_field(names);
            entry.members[name] = new_member(entry.record, name);
        }
    }
}

Entry Journal::new_entry(const CallName& call, const std::vector<std::string>& members) const {
    Entry entry{
        {.key = {.incarnation = incarnation_, .position = end_},
         .call = call,
         .use = uses_.contains(call) ? uses_.at(call) + 1 : 1,
         .state = Record::State::open}};
    for (const auto& name : members) {
        entry.members[name] = new_member(entry.record, name);
        entry.record.value = entry.record.value.value_or("") + as_field(name);
    }
    return entry;
}

Entry Journal::find(const CallName& call, const std::vector<std::string>& members) const {
    if (!call.is_wait() && uses_.contains(call))
        throw JobFailure(
            fmt::format(
                "the handler repeats {}: give each use a key of its own, such as the item of the loop",
                call.described()),
            dead_letter());
    if (ahead_.empty()) return new_entry(call, members);
    Entry next = ahead_.front();
    if (next.record.call != call)
        reject_departure(fmt::format(
            "it asks for {} where the journal has {}", call.described(),
            next.record.call.described()));
    for (const auto& name : removed_members_) {
        if (std::ranges::count(members, name) == 0) next.members.erase(name);
    }
    compare_members(next, members);
    if (!next.has_ended() && ahead_.size() > 1)
        reject_departure(fmt::format(
            "it asks for {}, which the job has given up for {}", call.described(),
            ahead_[1].record.call.described()));
    return next;
}

void Journal::update(Entry entry) {
    latest_ = {}; // even a step that is not stored may have acted on its failure
    if (entry.record.stored_as == 0) return;
    if (!ahead_.empty()) ahead_.pop_front();
    end_ = std::max(end_, entry.record.key.position + 1);
    if (entry.has_ended()) return move_past(std::move(entry));
    ahead_.push_front(std::move(entry));
}

void Journal::move_past(Entry entry) {
    ++uses_[entry.record.call];
    latest_ = std::move(entry);
    removed_members_.clear();
}

bool Journal::added(const std::string& name, const std::string& key) const {
    if (ahead_.empty()) return true;
    const auto& next = ahead_.front();
    return is_named(next.record.call, name, key) || next.members.contains(name);
}

bool Journal::removed(const std::string& name, const std::string& key) {
    if (ahead_.empty()) return false;
    auto& next = ahead_.front();
    const auto is_done = [](const Record& one) { return one.state == Record::State::done; };
    if (!is_named(next.record.call, name, key)) {
        removed_members_.insert(name);
        return next.members.contains(name) && is_done(next.members.at(name));
    }
    const bool has_succeeded =
        is_done(next.record) &&
        std::ranges::all_of(next.members, [&](const auto& one) { return is_done(one.second); });
    move_past(std::move(next));
    ahead_.pop_front();
    return has_succeeded;
}

void Journal::check_complete() const {
    if (ahead_.empty()) return;
    throw JobFailure(fmt::format(
        "the replay departs from the job's journal, because it ends before {}. Either a guard such "
        "as \"if the order is paid, return\" has seen the work of a step: move the guard into a "
        "step. Or a deploy has removed steps: declare that with removed()",
        ahead_.front().record.call.described()));
}

std::vector<Record> Journal::reopened_failures() const {
    if (!ahead_.empty()) return {};
    std::vector<Record> failures{latest_.record};
    for (const auto& [name, member] : latest_.members) failures.push_back(member);
    std::erase_if(failures, [](const Record& one) { return one.state != Record::State::failed; });
    for (auto& failure : failures) failure.state = Record::State::reopened;
    return failures;
}

} // namespace rowq::detail::workflow
