#include "dashboard/redaction.hpp"

#include "dashboard/api_error.hpp"
#include "handlers/parsing.hpp"
#include "handlers/usage_error.hpp"

#include <rowq/internal/text.hpp>
#include <rowq/job_info.hpp>

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <cctype>
#include <chrono>
#include <set>

namespace rowq::dashboard {

using nlohmann::json;

namespace {

constexpr const char* redacted_mark = "[redacted]";

// The response fields that hold ids, names, settings and rowq's own constants.
bool is_safe_response_field(std::string_view name) {
    static const std::set<std::string_view> names{
        "blocking_job", "check",       "checks",  "claim",   "code",        "cron",  "database",
        "example",      "fingerprint", "id",      "ids",     "job",         "kind",  "kinds",
        "last_job",     "missed",      "name",    "outcome", "overlap",     "queue", "queues",
        "rate",         "relation",    "result",  "server",  "severity",    "state", "table",
        "time_zone",    "type",        "version", "worker",  "worker_pool", "hold"};
    return names.contains(name);
}

bool is_time_response_field(std::string_view name) {
    static const std::set<std::string_view> names{
        "now",      "minute",       "time",     "since",  "first_seen", "last_seen",   "next_run",
        "last_run", "last_skipped", "deadline", "oldest", "period",     "searched_to", "until"};
    return name.ends_with("_at") || names.contains(name);
}

bool is_error_response_field(std::string_view name) {
    static const std::set<std::string_view> names{"message", "fix", "notes", "reason", "value"};
    return name.ends_with("error") || name.ends_with("summary") || names.contains(name);
}

// Makes "api_key", "apiKey" and "API-Key" equal.
std::string folded_name(std::string_view text) {
    std::string folded;
    for (const char c : text) {
        const auto byte = static_cast<unsigned char>(c);
        if (byte >= 0x80U || std::isalnum(byte) != 0)
            folded += static_cast<char>(std::tolower(byte));
    }
    return folded;
}

// Drops each %XX, as folded_name() drops the punctuation that it usually stands for.
std::string without_escapes(std::string_view text) {
    std::string rest;
    for (auto at = text.find('%'); at != text.npos; at = text.find('%')) {
        rest += text.substr(0, at);
        text.remove_prefix(std::min(at + 3, text.size()));
    }
    return rest += text;
}

bool has_only(std::string_view text, std::string_view punctuation) {
    return std::ranges::all_of(text, [&](char c) {
        return std::isalnum(static_cast<unsigned char>(c)) != 0 ||
               punctuation.find(c) != std::string_view::npos;
    });
}

// Keeps only the exception's type, or how the command or request ended.
std::string redacted_error(const std::string& error) {
    if (is_reserved_error(error)) return error;
    const auto summary = error_summary(error);
    const auto start = summary.substr(0, summary.find(": "));
    bool is_safe = start == "panic" || (has_only(start, "._:\\") &&
                                        (start.ends_with("Error") || start.ends_with("Exception")));
    for (const std::string_view ending : {"exit status ", "HTTP status ", "killed by signal "})
        is_safe = is_safe || (start.starts_with(ending) && start.size() <= ending.size() + 3);
    if (!is_safe) return redacted_mark;
    return start == error ? start : start + ": " + redacted_mark;
}

// A handler computes its values and progress messages from the payload, under names of its own, so
// no part of them is safe. It may build the names of steps and events like keys.
void hide_handler_output(json& object, std::string_view name, bool hides_keys) {
    const auto hide = [&](const char* field) {
        if (!object.value(field, "").empty()) object[field] = redacted_mark;
    };
    if (name == "result" || name == "steps") hide("value");
    if (name == "progress") hide("message");
    const auto type = object.value("type", "job");
    if (hides_keys && type != "job" && type != "job_group") hide("name");
}

// True for a key that gives only a position, such as "0", "_1", "arg2" or "Item3".
bool is_position_key(std::string_view key) {
    auto name = folded_name(key);
    name.erase(name.find_last_not_of("0123456789") + 1);
    return name.empty() || name == "arg" || name == "argument" || name == "param" ||
           name == "parameter" || ((name == "p" || name == "item") && name.size() < key.size());
}

// True for a key under which job libraries store the arguments of a call.
bool is_arguments_key(std::string_view key) {
    const auto name = folded_name(key);
    return std::ranges::any_of(
        std::array{"args", "argv", "arguments", "params", "parameters", "positional"},
        [&](const char* word) { return name.find(word) != std::string::npos; });
}

// Redacts one parsed payload. A value without a name could be that of any field, so it is hidden.
class PayloadRedaction {
public:
    explicit PayloadRedaction(const std::vector<std::string>& fields) : fields_(fields) {}

    void hide_fields(json& value) {
        if (value.is_string() && may_embed_field(value.get_ref<const std::string&>()))
            value = redacted_mark;
        if (!value.is_structured()) return;
        // As in ["password", "x"] and {"name": "password", "value": "x"}.
        const auto is_label = [&](const json& one) {
            return one.is_string() && has_only(one.get<std::string>(), "_-") &&
                   mentions_field(one.get<std::string>());
        };
        if ((value.is_array() || value.contains("value") || value.contains("Value")) &&
            std::any_of(value.begin(), value.end(), is_label))
            return hide(value);
        // As in {"columns": ["id", "password"], "rows": [[1, "x"]]}.
        const bool has_heading = std::any_of(value.begin(), value.end(), [&](const json& one) {
            return one.is_array() && std::any_of(one.begin(), one.end(), is_label);
        });
        for (auto member = value.begin(); member != value.end(); ++member) {
            if (member->empty()) continue; // null, [] or {}
            const bool may_be_field =
                value.is_object() ? may_hold_field(member.key(), *member) : member->is_primitive();
            if (may_be_field || (has_heading && member->is_array()))
                hide(*member);
            else
                hide_fields(*member);
        }
    }

    void hide_copies(json& value) const {
        bool is_copy = value.is_primitive() && quotes_hidden(text_of(value));
        for (auto member = value.begin(); value.is_structured() && member != value.end();
             ++member) {
            is_copy = is_copy || (value.is_object() && quotes_hidden(member.key()));
            hide_copies(*member);
        }
        if (is_copy) value = redacted_mark;
    }

private:
    static constexpr std::size_t min_copy_bytes = 3;      // shorter values occur by chance
    static constexpr std::size_t max_hidden_values = 200; // with more, all text counts as a copy

    static std::string text_of(const json& value) {
        return value.is_string() ? value.get<std::string>() : value.is_number() ? value.dump() : "";
    }

    static bool mentions(const std::string& text, const auto& parts) {
        const auto folded = folded_name(text);
        return std::ranges::any_of(
            parts, [&](const std::string& part) { return folded.find(part) != std::string::npos; });
    }
    [[nodiscard]] bool mentions_field(const std::string& text) const {
        return mentions(text, fields_);
    }
    // A positional argument is hidden even if it is an object, because its own name is unknown.
    [[nodiscard]] bool may_hold_field(const std::string& key, const json& value) const {
        return mentions_field(key) || is_position_key(key) ||
               (is_arguments_key(key) && !value.is_object());
    }
    [[nodiscard]] bool quotes_hidden(const std::string& text) const {
        return hidden_.size() > max_hidden_values || mentions(text, hidden_) ||
               mentions(without_escapes(text), hidden_);
    }

    // A string may be a document of its own: JSON, YAML, a query string, a call, a serialized
    // object or Base64.
    [[nodiscard]] bool may_embed_field(const std::string& text) const {
        return mentions_field(text) || text.find_first_of("{[") != std::string::npos ||
               text.starts_with("eyJ") || text.starts_with("---") ||
               (text.ends_with(')') && text.find_first_of("'\"") != std::string::npos) ||
               ((text.size() >= 40 || text.ends_with('=')) && has_only(text, "+/=_-\r\n"));
    }

    void hide(json& value) {
        if (value.is_structured()) {
            for (auto member = value.begin(); member != value.end(); ++member) {
                hide(*member);
                if (!value.is_object()) continue;
                // A key that is more than a word may itself be a value.
                json key = member.key();
                if (member.key().find_first_of("0123456789@. ") != std::string::npos) hide(key);
            }
        } else if (auto text = folded_name(text_of(value)); text.size() >= min_copy_bytes) {
            hidden_.insert(std::move(text));
        }
        value = redacted_mark;
    }

    const std::vector<std::string>& fields_;
    std::set<std::string> hidden_;
};

} // namespace

// Cursor numbers start at the time, so that those from before a restart are unknown.
Redaction::Redaction(const RedactionOptions& options)
    : shows_errors_(options.shows_errors),
      next_cursor_(std::chrono::system_clock::now().time_since_epoch().count()) {
    for (const auto& field : options.fields) {
        fields_.push_back(folded_name(field));
        if (field != "*" &&
            (fields_.back().empty() || field.find_first_of(".*/[$ ;|") != std::string::npos))
            throw handlers::UsageError(fmt::format(
                "--redact: {} is not the name of a field; give a name such as email, which "
                "matches at any depth, or '*' for whole payloads",
                shell_word(field)));
    }
}

void Redaction::admit(json& arguments) {
    if (!is_on()) return;
    const json& filter = arguments.contains("filter") ? arguments.at("filter") : arguments;
    // The fingerprint of a variant covers the quoted values of an error.
    const bool names_variant = filter.value("fingerprint", "").find('-') != std::string::npos;
    if (filter.contains("search") || filter.contains("key") || filter.contains("partition_key") ||
        ((filter.contains("error") || names_variant) && hides_errors()))
        throw invalid_request(
            "a filter by text could reveal redacted values: filter by fingerprint, kind or queue");
    if (!arguments.contains("cursor")) return;
    const std::lock_guard lock(mutex_);
    const auto found = cursors_.find(
        handlers::parse_number<std::int64_t>(arguments.at("cursor").get<std::string>())
            .value_or(0));
    if (found == cursors_.end())
        throw invalid_request("the cursor has expired: start again without it");
    arguments["cursor"] = found->second;
}

void Redaction::apply(json& value, const std::string& name) {
    if (!is_on() || name == "accuracy") return;
    if (value.is_object() && (name == "columns" || name == "headers")) {
        value = json::object();
    } else if (name == "evidence" && hides_errors()) {
        value = json::array();
    } else if (name == "variants" && hides_errors()) {
        for (auto& one : value)
            one = {{"fingerprint", ""}, {"summary", redacted_mark}, {"jobs", one.at("jobs")}};
    } else if (value.is_structured()) {
        if (value.is_object()) hide_handler_output(value, name, hides_errors());
        for (auto member = value.begin(); member != value.end(); ++member)
            apply(*member, value.is_object() ? member.key() : name);
    } else if (value.is_string() && !is_safe_response_field(name)) {
        const auto text = value.get<std::string>();
        if (text.empty() || (is_time_response_field(name) && parse_timestamp(text))) return;
        if (name == "payload")
            value = payload(text);
        else if (name == "next_cursor")
            value = stand_in_for(text);
        else if (!is_error_response_field(name))
            value = redacted_mark;
        else if (hides_errors())
            value = name == "fix" ? "" : redacted_error(text);
    }
}

// Only a complete JSON object says which field each value belongs to.
std::string Redaction::payload(const std::string& text) const {
    constexpr int max_depth = 64; // bounds the recursion
    if (std::ranges::count(fields_, "") > 0) return redacted_mark;
    bool is_too_deep = false;
    const auto limit_depth = [&](int depth, json::parse_event_t, const json&) {
        is_too_deep = is_too_deep || depth > max_depth;
        return true;
    };
    auto document = json::parse(text, limit_depth, false);
    if (is_too_deep || !document.is_object()) return redacted_mark;
    PayloadRedaction redaction(fields_);
    redaction.hide_fields(document);
    redaction.hide_copies(document);
    return document.is_object() ? document.dump() : redacted_mark;
}

std::string Redaction::stand_in_for(std::string cursor) {
    constexpr std::size_t max_cursors = 10'000;
    const std::lock_guard lock(mutex_);
    for (const auto& [number, known] : cursors_) {
        if (known == cursor) return std::to_string(number);
    }
    if (cursors_.size() == max_cursors) cursors_.erase(cursors_.begin());
    cursors_[next_cursor_] = std::move(cursor);
    return std::to_string(next_cursor_++);
}

} // namespace rowq::dashboard
