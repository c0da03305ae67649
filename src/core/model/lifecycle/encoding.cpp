#include "core/model/lifecycle/encoding.hpp"

#include "core/foundation/base/json_object.hpp"
#include "core/foundation/base/value_conversions.hpp"

#include <algorithm>

namespace rowq::detail::lifecycle {

// Rows store these texts, so they must never change.
std::string_view reserved_error(State state) noexcept {
    if (state == State::cancelled) return "cancelled by an operator";
    return state == State::expired ? "expired before it started" : "";
}

std::string unreserved(std::string message) {
    for (const State state : {State::cancelled, State::expired}) {
        if (message.starts_with(reserved_error(state))) return "error: " + message;
    }
    return message;
}

State stored_state(
    JobState shown, std::string_view last_error, bool has_dead_state,
    std::optional<Timestamp> due_at) noexcept {
    if (shown == JobState::dead && is_wait_mark(due_at) && due_at >= failed_by_dependency_time)
        return State::failed_by_dependency;
    if (shown != JobState::done || has_dead_state) return state_of(shown);
    for (const State state : {State::cancelled, State::expired}) {
        if (last_error == reserved_error(state)) return state;
    }
    return State::done;
}

Marker Marker::within(std::string_view relation) const {
    auto own = *this;
    if (table.empty() || table == relation) return own;
    own.expires_at.reset();
    own.has_journal = false;
    return own;
}

std::string Marker::added_to(std::string_view headers) const {
    JsonMembers fields;
    if (keep_result)
        fields.push_back({std::string(keep_result_field), std::to_string(keep_result->count())});
    if (result_is_optional) fields.push_back({"optional", "true"});
    if (expires_at) fields.push_back({"expires_at", quote_json(format_timestamp(*expires_at))});
    if (has_journal) fields.push_back({"journal", "true"});
    if (!table.empty()) fields.push_back({"table", quote_json(table)});
    if (has_parents) fields.push_back({std::string(parents_field), "true"});
    if (!job_group.empty()) fields.push_back({"group", quote_json(job_group)});
    auto members = split_json_object(headers).value_or(JsonMembers());
    std::erase_if(members, [](const JsonMember& one) { return one.name == header; });
    members.push_back({std::string(header), join_json_object(fields)});
    return join_json_object(members);
}

std::optional<Marker> Marker::take_from(std::string& headers) {
    if (headers.find(header) == std::string::npos) return std::nullopt;
    auto members = split_json_object(headers).value_or(JsonMembers());
    const auto found = std::ranges::find(members, header, &JsonMember::name);
    if (found == members.end()) return std::nullopt;
    Marker marker;
    for (const auto& field : split_json_object(found->json).value_or(JsonMembers())) {
        if (field.name == "optional") marker.result_is_optional = true;
        if (field.name == "expires_at") marker.expires_at = as_timestamp(column_value(field));
        if (field.name == "journal") marker.has_journal = true;
        if (field.name == "table") marker.table = as_text(column_value(field)).value_or("");
        if (field.name == parents_field) marker.has_parents = true;
        if (field.name == "group") marker.job_group = as_text(column_value(field)).value_or("");
        if (field.name == keep_result_field)
            marker.keep_result = std::clamp<std::chrono::milliseconds>(
                std::chrono::milliseconds(parse_number<std::int64_t>(field.json).value_or(0)), {},
                max_duration);
    }
    if (!is_text_id(marker.job_group)) marker.job_group.clear();
    members.erase(found);
    headers = join_json_object(members);
    return marker;
}

Marker Marker::in(const Value& headers) {
    auto text = as_text(headers).value_or("");
    return take_from(text).value_or(Marker());
}

} // namespace rowq::detail::lifecycle

namespace rowq {

bool is_reserved_error(std::string_view error) noexcept {
    using detail::lifecycle::reserved_error, detail::lifecycle::State;
    return error == reserved_error(State::cancelled) || error == reserved_error(State::expired);
}

} // namespace rowq
