#include "features/workflow/record.hpp"

#include "foundation/base/value_conversions.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <sstream>

namespace rowq::detail::workflow {

// In the order of Record::State.
constexpr std::array record_states{
    ResultState::done, ResultState::dead, ResultState::pending, ResultState::dropped};

std::string StepName::text() const {
    return fmt::format("{}:{}{}:{}", incarnation, static_cast<char>(type), occurrence, name);
}

std::optional<StepName> StepName::parse(std::string_view text) {
    const auto first = text.find(':'), second = text.find(':', first + 2);
    if (first == std::string_view::npos || second == std::string_view::npos) return std::nullopt;
    const auto count = parse_number<std::size_t>(text.substr(first + 2, second - first - 2));
    if (!count) return std::nullopt;
    return StepName{
        std::string(text.substr(0, first)), static_cast<Type>(text[first + 1]), *count,
        std::string(text.substr(second + 1))};
}

bool StepName::may_belong_to(std::string_view text, std::string_view incarnation) {
    const auto step = parse(text);
    return step &&
           (step->incarnation == incarnation || step->incarnation.empty() || incarnation.empty());
}

std::string StepName::label() const {
    return occurrence == 0 ? name : fmt::format("{}#{}", name, occurrence + 1);
}

std::optional<StepName> StepName::deadline() const {
    const auto with_type = [&](Type other) {
        return StepName{incarnation, other, occurrence, name};
    };
    if (type == Type::event) return with_type(Type::event_deadline);
    if (type == Type::signal) return with_type(Type::signal_deadline);
    if (type == Type::any) return with_type(Type::any_deadline);
    return std::nullopt;
}

std::int64_t Record::answer_position() const {
    if (name.type != StepName::Type::sleep || !value) return ended;
    // Positions are about nanoseconds since 1970; see Store::next_serial(). The remainder tells
    // apart sleeps that end in the same microsecond.
    const auto microseconds = parse_number<std::int64_t>(*value).value_or(0);
    return std::max(
        ended,
        std::clamp<std::int64_t>(microseconds, 0, INT64_MAX / 1'024) * 1'000 + ended % 1'000);
}

sql::Promise Record::encoded() const {
    return {
        .name = name.text(),
        .state = record_states.at(static_cast<std::size_t>(state)),
        .value = value,
        .ordinal = ended,
        .kind = arguments,
        .note = fmt::format(
            "{} {} {} {:d}", began, failed_attempts, retry_at.time_since_epoch().count(),
            follows_unrecorded_error)};
}

// The rows of rowq 0.10 have no note, and store a timeout as done.
std::optional<Record> Record::decode(sql::Promise row) {
    auto key = StepName::parse(row.name);
    if (!key) return std::nullopt;
    const auto* const known = std::ranges::find(record_states, row.state);
    Record record{
        .name = std::move(*key),
        .state = known == record_states.end() ? State::retry
                                              : static_cast<State>(known - record_states.begin()),
        .value = std::move(row.value),
        .arguments = std::move(row.kind),
        .began = row.ordinal,
        .ended = row.ordinal,
        .stored_as = row.ordinal};
    std::int64_t retry_us = 0;
    std::istringstream(row.note) >> record.began >> record.failed_attempts >> retry_us >>
        record.follows_unrecorded_error;
    record.retry_at = clamped_time<std::chrono::microseconds>(retry_us);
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

} // namespace rowq::detail::workflow
