#include "handlers/resident/message.hpp"

#include <rowq/config.hpp>
#include <rowq/internal/text.hpp>

#include <fmt/format.h>

#include <algorithm>
#include <cmath>

namespace rowq::handlers::resident {

namespace {

constexpr std::string_view base64_digits =
    "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";

std::optional<std::string> from_base64(std::string_view text) {
    std::string bytes;
    unsigned pending = 0, bits = 0;
    for (const char digit : text.substr(0, text.find_last_not_of('=') + 1)) {
        const auto value = base64_digits.find(digit);
        if (value == std::string_view::npos) return std::nullopt;
        pending = (pending & 0xffU) << 6U | static_cast<unsigned>(value);
        if ((bits += 6) >= 8) bytes += static_cast<char>(pending >> (bits -= 8));
    }
    return bits < 6 ? std::optional(std::move(bytes)) : std::nullopt;
}

// The parser would allocate about 80 bytes for each bracket.
bool is_nested_too_deeply(std::string_view line) {
    constexpr int max_depth = 32;
    int depth = 0;
    bool in_string = false;
    for (std::size_t at = 0; at < line.size() && depth <= max_depth; ++at) {
        const char c = line[at];
        if (c == '\\') ++at;
        if (c == '"') in_string = !in_string;
        if (!in_string && (c == '[' || c == '{')) ++depth;
        if (!in_string && (c == ']' || c == '}')) --depth;
    }
    return depth > max_depth;
}

// The JSON library decodes and appends each byte by itself, which takes most of the time of a job with a large payload.
void append_escaped(std::string& line, std::string_view utf8) {
    const auto needs_escape = [](unsigned char byte) {
        return byte < ' ' || byte == '"' || byte == '\\';
    };
    for (const auto* next = utf8.begin(); next != utf8.end();) {
        const auto* const special = std::find_if(next, utf8.end(), needs_escape);
        line.append(next, special);
        if (special == utf8.end()) return;
        line += '\\';
        if (*special == '\n')
            line += 'n';
        else if (*special == '"' || *special == '\\')
            line += *special;
        else
            line += fmt::format("u{:04x}", static_cast<int>(*special));
        next = special + 1;
    }
}

} // namespace

std::string to_base64(std::string_view bytes) {
    std::string text;
    unsigned pending = 0, bits = 0;
    for (const char byte : bytes) {
        pending = (pending & 0xffU) << 8U | static_cast<unsigned char>(byte);
        for (bits += 8; bits >= 6;) text += base64_digits[pending >> (bits -= 6) & 63U];
    }
    if (bits > 0) text += base64_digits[pending << (6 - bits) & 63U];
    text.resize((text.size() + 3) / 4 * 4, '=');
    return text;
}

// The error does not quote the line, which may have a payload.
Json parse_message(std::string_view line) {
    if (is_nested_too_deeply(line)) throw ProtocolError("a message is nested too deeply");
    auto message = Json::parse(line, nullptr, false);
    if (!message.is_object() || line.find('\0') != std::string_view::npos)
        throw ProtocolError("a message is not a JSON object in UTF-8 on one line");
    if (!message["type"].is_string()) throw ProtocolError(R"(a message has no "type")");
    return message;
}

void put_bytes(Json& object, const std::string& name, std::string_view bytes) {
    if (is_utf8(bytes))
        object[name] = bytes;
    else
        object[name + "_base64"] = to_base64(bytes);
}

std::string line_of(const Json& message, std::optional<std::string_view> payload) {
    auto line = message.dump(-1, ' ', false, Json::error_handler_t::replace);
    if (payload) {
        const bool is_text = is_utf8(*payload);
        line.reserve(line.size() + payload->size() * 3 / 2 + 32);
        line.back() = ',';
        line += is_text ? R"("payload":")" : R"("payload_base64":")";
        if (is_text)
            append_escaped(line, *payload);
        else
            line += to_base64(*payload);
        line += R"("})";
    }
    line += '\n';
    return line;
}

void Members::reject(std::string_view name, std::string_view expected) {
    throw Error(ErrorCode::invalid_config, fmt::format(R"("{}" must be {})", name, expected));
}

const Json* Members::find(const std::string& name) const {
    const auto found = object_->find(name);
    return found == object_->end() || found->is_null() ? nullptr : &*found;
}

const Json* Members::find(
    const std::string& name, bool (Json::*has_type)() const noexcept, const char* type) const {
    const auto* found = find(name);
    if (found != nullptr && !(found->*has_type)()) reject(name, type);
    return found;
}

bool Members::flag(const std::string& name) const {
    const auto* found = find(name, &Json::is_boolean, "true or false");
    return found != nullptr && found->get<bool>();
}

std::optional<std::string> Members::text(const std::string& name) const {
    const auto* found = find(name, &Json::is_string, "a string");
    return found != nullptr ? std::optional(found->get<std::string>()) : std::nullopt;
}

std::string Members::required_text(const std::string& name) const {
    if (auto found = text(name)) return std::move(*found);
    reject(name, "a string");
}

std::optional<std::string> Members::bytes(const std::string& name) const {
    const auto encoded = text(name + "_base64");
    if (!encoded) return text(name);
    if (auto decoded = from_base64(*encoded)) return decoded;
    reject(name + "_base64", "standard Base64, without line breaks");
}

std::optional<double> Members::number(const std::string& name) const {
    const auto* found = find(name, &Json::is_number, "a number");
    return found != nullptr ? std::optional(found->get<double>()) : std::nullopt;
}

std::optional<std::int64_t> Members::integer(const std::string& name) const {
    const auto* found = find(name, &Json::is_number_integer, "a whole number");
    if (found == nullptr) return std::nullopt;
    if (found->is_number_unsigned() && found->get<std::uint64_t>() > INT64_MAX)
        reject(name, "less than 2^63");
    return found->get<std::int64_t>();
}

std::optional<std::chrono::microseconds> Members::duration(const std::string& name) const {
    const auto* found = find(name);
    if (found == nullptr) return std::nullopt;
    if (found->is_string()) return parse_duration(found->get<std::string>());
    constexpr double max_milliseconds = 1e13; // also for a time since 1970
    const double milliseconds = found->is_number() ? found->get<double>() : -1;
    if (milliseconds < 0 || milliseconds > max_milliseconds)
        reject(name, R"(a number of milliseconds, or a duration such as "5m")");
    return std::chrono::microseconds(std::llround(milliseconds * 1e3));
}

std::optional<std::chrono::microseconds> Members::time_left(const std::string& name) const {
    constexpr auto none = std::chrono::microseconds::zero();
    const auto* found = find(name);
    if (found != nullptr && found->is_number() && found->get<double>() < 0) return none;
    if (found != nullptr && found->is_string() && found->get<std::string>().starts_with('-')) {
        static_cast<void>(parse_duration(found->get<std::string>().substr(1))); // checks it
        return none;
    }
    return duration(name);
}

std::vector<std::string> Members::texts(const std::string& name) const {
    std::vector<std::string> all;
    if (const auto* found = find(name, &Json::is_array, "an array of strings")) {
        for (const auto& one : *found) {
            if (!one.is_string()) reject(name, "an array of strings");
            all.push_back(one.get<std::string>());
        }
    }
    return all;
}

std::vector<Members> Members::objects(const std::string& name) const {
    std::vector<Members> all;
    if (const auto* found = find(name, &Json::is_array, "an array of objects")) {
        for (const auto& one : *found) {
            if (!one.is_object()) reject(name, "an array of objects");
            all.emplace_back(one);
        }
    }
    return all;
}

std::map<std::string, std::string> Members::named_texts(const std::string& name) const {
    std::map<std::string, std::string> all;
    if (const auto* found = find(name, &Json::is_object, "an object of strings")) {
        for (auto one = found->begin(); one != found->end(); ++one) {
            if (!one->is_string()) reject(name, "an object of strings");
            all[one.key()] = one->get<std::string>();
        }
    }
    return all;
}

} // namespace rowq::handlers::resident
