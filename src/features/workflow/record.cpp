#include "features/workflow/record.hpp"

#include "core/foundation/base/value_conversions.hpp"

#include <rowq/internal/database.hpp>
#include <rowq/internal/text.hpp>

#include <fmt/format.h>

#include <algorithm>
#include <array>

namespace rowq::detail::workflow {

// In the order of Record::State.
constexpr std::array record_states{
    ResultState::pending, ResultState::done, ResultState::dead, ResultState::dropped,
    ResultState::cancelled};

std::string RecordKey::text() const {
    return fmt::format("{}:{}{}:{}", incarnation, static_cast<char>(type), position, name);
}

std::optional<RecordKey> RecordKey::parse(std::string_view text) {
    const auto first = text.find(':'), second = text.find(':', first + 2);
    if (first == std::string_view::npos || second == std::string_view::npos) return std::nullopt;
    const auto number = parse_number<std::size_t>(text.substr(first + 2, second - first - 2));
    if (!number) return std::nullopt;
    return RecordKey{
        std::string(text.substr(0, first)), static_cast<Type>(text[first + 1]), *number,
        std::string(text.substr(second + 1))};
}

bool RecordKey::may_belong_to(std::string_view text, std::string_view incarnation) {
    const auto key = parse(text);
    return key &&
           (key->incarnation == incarnation || key->incarnation.empty() || incarnation.empty());
}

std::string CallName::label() const {
    return key.empty() ? name : fmt::format("{}[{}]", name, key);
}

std::string CallName::described() const {
    const char* what = "the wait";
    if (type == Type::step) what = "step";
    if (type == Type::parallel) what = "the parallel steps";
    if (type == Type::sleep) what = "the sleep";
    if (type == Type::event) what = "the wait for the event";
    if (type == Type::signal) what = "the wait for the signal";
    if (type == Type::jobs) what = "the wait for the jobs";
    if (type == Type::job_group) what = "the wait for the job group";
    return fmt::format("{} \"{}\"", what, printable(label()));
}

bool Record::lifts_deadline(std::string_view incarnation) const {
    if (!RecordKey::may_belong_to(key.text(), incarnation)) return false;
    if (key.type != RecordKey::Type::entry) return key.type == RecordKey::Type::no_deadline;
    return call.is_wait() || (is_step() && state == State::done);
}

std::string Record::label() const {
    if (!key.name.empty()) return fmt::format("{}/{}", call.label(), key.name);
    return use == 1 ? call.label() : fmt::format("{}#{}", call.label(), use);
}

sql::Promise Record::encoded() const {
    return {
        .name = key.text(),
        .state = record_states.at(static_cast<std::size_t>(state)),
        .value = value,
        .ordinal = version,
        .call = {
            std::string(1, static_cast<char>(call.type)), call.name, call.key,
            static_cast<std::int64_t>(use), failed_attempts, until}};
}

std::optional<Record> Record::decode(sql::Promise row) {
    auto key = RecordKey::parse(row.name);
    if (!key) return std::nullopt;
    const auto* const known = std::ranges::find(record_states, row.state);
    Record record{
        .key = std::move(*key),
        .state = known == record_states.end() ? State::open
                                              : static_cast<State>(known - record_states.begin()),
        .value = std::move(row.value),
        .version = row.ordinal,
        .stored_as = row.ordinal};
    auto& call = row.call;
    record.call = {
        static_cast<CallName::Type>(call.type.empty() ? '\0' : call.type.front()),
        std::move(call.name), std::move(call.key)};
    record.use = static_cast<std::size_t>(std::max<std::int64_t>(call.use, 1));
    record.failed_attempts =
        static_cast<int>(std::clamp<std::int64_t>(call.failed_attempts, 0, INT32_MAX - 1));
    record.until = call.until;
    return record;
}

std::string as_field(std::string text) {
    std::ranges::replace(text, '\0', ' ');
    return text + '\0';
}

std::string take_field(std::string_view& fields) {
    std::string first(fields.substr(0, fields.find('\0')));
    fields.remove_prefix(std::min(fields.size(), first.size() + 1));
    return first;
}

std::int64_t take_number(std::string_view& fields) {
    return parse_number<std::int64_t>(take_field(fields)).value_or(0);
}

std::string encode_failure(const StepFailed& failure) {
    return as_field(shortened(mask_passwords(failure.what()), StepFailed::max_bytes)) +
           as_field(shortened(mask_passwords(failure.code()), StepFailed::max_bytes)) +
           as_field(mask_passwords(failure.details())) +
           shortened_error(mask_passwords(failure.trace()), StepFailed::max_bytes);
}

StepFailed failure_of(const Record& step) {
    const auto value = step.value.value_or("");
    std::string_view fields = value;
    StepFailed::Contents contents{.step = step.label()};
    contents.message = take_field(fields);
    contents.code = take_field(fields);
    contents.details = take_field(fields);
    contents.trace = fields;
    return StepFailed(std::move(contents));
}

} // namespace rowq::detail::workflow
