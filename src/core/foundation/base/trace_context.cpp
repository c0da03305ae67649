// Validates trace contexts as https://www.w3.org/TR/trace-context/ prescribes.
#include "core/foundation/base/json_object.hpp"

#include <rowq/trace_context.hpp>

#include <algorithm>
#include <cstddef>
#include <cstdlib>
#include <variant>
#include <vector>

namespace rowq {

namespace {

constexpr std::size_t traceparent_size = 55;
constexpr std::size_t max_trace_field_size = 512;
constexpr std::size_t max_tracestate_entries = 32;

std::string_view without_blanks(std::string_view text) {
    text.remove_prefix(std::min(text.find_first_not_of(" \t"), text.size()));
    return text.substr(0, text.find_last_not_of(" \t") + 1);
}

bool consists_of(std::string_view text, std::string_view characters) {
    return text.find_first_not_of(characters) == std::string_view::npos;
}

bool is_printable_ascii(std::string_view text) {
    return std::ranges::all_of(text, [](char c) { return c >= ' ' && c <= '~'; });
}

// The format is version-trace-parent-flags. Versions after 00 may append fields.
bool is_traceparent(std::string_view text) {
    if (text.size() < traceparent_size || text.size() > max_trace_field_size) return false;
    if (text[2] != '-' || text[35] != '-' || text[52] != '-') return false;
    const auto version = text.substr(0, 2);
    const auto trace = text.substr(3, 32);
    const auto parent = text.substr(36, 16);
    for (const auto field : {version, trace, parent, text.substr(53, 2)}) {
        if (!consists_of(field, "0123456789abcdef")) return false;
    }
    if (version == "ff" || consists_of(trace, "0") || consists_of(parent, "0")) return false;
    const auto rest = text.substr(traceparent_size);
    return rest.empty() || (version != "00" && rest.front() == '-' && is_printable_ascii(rest));
}

bool is_tracestate_entry(std::string_view entry) {
    constexpr std::string_view key_characters = "abcdefghijklmnopqrstuvwxyz0123456789_-*/@";
    constexpr std::string_view letters_and_digits = key_characters.substr(0, 36);
    const auto equals = entry.find('=');
    if (equals == std::string_view::npos) return false;
    const auto key = entry.substr(0, equals);
    const auto value = entry.substr(equals + 1);
    return !key.empty() && key.size() <= 256 && consists_of(key, key_characters) &&
           consists_of(key.substr(0, 1), letters_and_digits) && !value.empty() &&
           value.size() <= 256 && is_printable_ascii(value) &&
           value.find('=') == std::string_view::npos;
}

std::string join_tracestate(const std::vector<std::string_view>& entries) {
    std::string text;
    for (const auto entry : entries) text.append(text.empty() ? "" : ",").append(entry);
    return text;
}

std::string sanitized_tracestate(std::string_view text) {
    std::vector<std::string_view> entries;
    while (!text.empty()) {
        const auto end = std::min(text.find(','), text.size());
        const auto entry = without_blanks(text.substr(0, end));
        text.remove_prefix(std::min(end + 1, text.size()));
        if (entry.empty()) continue;
        if (!is_tracestate_entry(entry) || entries.size() == max_tracestate_entries) return {};
        entries.push_back(entry);
    }
    // Long entries are the first to go, then the oldest ones, which are last.
    const auto too_long = [&] { return join_tracestate(entries).size() > max_trace_field_size; };
    if (too_long()) std::erase_if(entries, [](auto entry) { return entry.size() > 128; });
    while (too_long()) entries.pop_back();
    return join_tracestate(entries);
}

} // namespace

TraceContext TraceContext::from_headers(std::string_view headers) {
    if (headers.find("traceparent") == std::string_view::npos) return {}; // saves the parsing
    TraceContext context;
    for (const auto& member : detail::split_json_object(headers).value_or(detail::JsonMembers())) {
        if (!member.json.starts_with('"')) continue;
        if (member.name == "traceparent")
            context.traceparent = std::get<std::string>(detail::column_value(member));
        if (member.name == "tracestate")
            context.tracestate = std::get<std::string>(detail::column_value(member));
    }
    return context.sanitized();
}

TraceContext TraceContext::from_environment() {
    const auto read = [](const char* name) {
        const char* const value = std::getenv(name);
        return std::string(value != nullptr ? value : "");
    };
    return TraceContext{read("TRACEPARENT"), read("TRACESTATE")}.sanitized();
}

TraceContext TraceContext::sanitized() const {
    const auto parent = without_blanks(traceparent);
    if (!is_traceparent(parent)) return {};
    return {std::string(parent), sanitized_tracestate(tracestate)};
}

std::string TraceContext::trace_id() const {
    const auto parent = without_blanks(traceparent);
    return is_traceparent(parent) ? std::string(parent.substr(3, 32)) : std::string();
}

} // namespace rowq
