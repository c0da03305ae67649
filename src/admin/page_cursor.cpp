// A cursor's text is a list of fields with dots between them: a checksum, the step, the inclusive
// flag, and the key's values. Each value starts with a letter for its type.
#include "admin/page_cursor.hpp"

#include "base/uuid.hpp"
#include "base/value_conversions.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <bit>

namespace rowq::detail::admin {

namespace {

// FNV-1a, which unlike std::hash is the same in every build.
std::string cursor_checksum(std::string_view fields, std::string_view listing) {
    std::uint32_t hash = 2'166'136'261U;
    for (const auto text : {listing, fields}) {
        for (const char c : text) hash = (hash ^ static_cast<unsigned char>(c)) * 16'777'619U;
    }
    return fmt::format("{:08x}", hash);
}

std::string encode_key_value(const Value& value) {
    if (std::holds_alternative<Null>(value)) return "n";
    if (const auto* truth = std::get_if<bool>(&value)) return *truth ? "b1" : "b0";
    if (const auto* number = std::get_if<std::int64_t>(&value)) return fmt::format("i{}", *number);
    if (const auto* real = std::get_if<double>(&value))
        return fmt::format("r{}", std::bit_cast<std::int64_t>(*real));
    if (const auto* time = std::get_if<Timestamp>(&value))
        return fmt::format("t{}", time->time_since_epoch().count());
    std::string field = std::holds_alternative<Bytes>(value) ? "x" : "s";
    for (const char c : as_text(value).value_or(""))
        field += fmt::format("{:02x}", static_cast<unsigned char>(c));
    return field;
}

std::optional<Value> decode_key_value(std::string_view field) {
    if (field.empty()) return std::nullopt;
    const char type = field.front();
    field.remove_prefix(1);
    if (type == 'n') return Value();
    if (type == 's' || type == 'x') {
        auto bytes = field.empty() ? Bytes() : parse_uuid(field); // parses any hexadecimal text
        if (!bytes) return std::nullopt;
        return type == 'x' ? Value(std::move(*bytes)) : Value(std::string(as_chars(*bytes)));
    }
    const auto number = parse_number<std::int64_t>(field);
    if (!number) return std::nullopt;
    switch (type) {
    case 'b': return Value(*number != 0);
    case 'i': return Value(*number);
    case 'r': return Value(std::bit_cast<double>(*number));
    case 't': return Value(Timestamp(Timestamp::duration(*number)));
    default: return std::nullopt;
    }
}

} // namespace

std::string encode_cursor(const PageCursor& cursor, std::string_view listing) {
    auto fields = fmt::format("{}.{:d}", cursor.step, cursor.inclusive);
    for (const auto& value : cursor.key) fields += "." + encode_key_value(value);
    return cursor_checksum(fields, listing) + "." + fields;
}

std::optional<PageCursor> decode_cursor(std::string_view text, std::string_view listing) {
    const auto next_field = [&] {
        const auto field = text.substr(0, text.find('.'));
        text.remove_prefix(std::min(field.size() + 1, text.size()));
        return field;
    };
    if (const auto checksum = next_field(); checksum != cursor_checksum(text, listing))
        return std::nullopt;
    const auto step = parse_number<std::size_t>(next_field());
    if (!step) return std::nullopt;
    PageCursor cursor{.step = *step, .inclusive = next_field() == "1"};
    while (!text.empty()) {
        auto value = decode_key_value(next_field());
        if (!value) return std::nullopt;
        cursor.key.push_back(std::move(*value));
    }
    return cursor;
}

} // namespace rowq::detail::admin
