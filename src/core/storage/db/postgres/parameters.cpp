#include "core/storage/db/postgres/parameters.hpp"

#include "core/foundation/base/value_conversions.hpp"
#include "core/storage/db/errors.hpp"
#include "core/storage/db/postgres/result_decoding.hpp"

#include <rowq/error.hpp>

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <bit>
#include <cstdint>
#include <limits>

namespace rowq::detail::db {

namespace {

// Whether the type's binary format is simply its raw bytes. The binary format carries a length,
// whereas the text format would truncate the value at a NUL byte.
bool takes_raw(Oid type) noexcept {
    return type == pg::bytea || type == pg::text || type == pg::varchar || type == pg::bpchar ||
           type == pg::name || type == pg::json || type == pg::unknown;
}

// See sql::postgres_arrays(). The text of an array cannot start with a zero byte.
bool is_binary_array(Oid type, const Bytes& bytes) noexcept {
    return (type == pg::bytea_array || type == pg::text_array || type == pg::int8_array) &&
           as_chars(bytes).starts_with('\0');
}

// Encodes in network byte order.
std::string binary_integer(std::int64_t number) {
    auto bytes = std::bit_cast<std::array<char, sizeof number>>(number);
    if constexpr (std::endian::native == std::endian::little) std::ranges::reverse(bytes);
    return {bytes.data(), bytes.size()};
}

// Encodes as microseconds since 2000. Timestamp::min() and max() become -infinity and infinity.
std::string binary_time(Timestamp time) {
    constexpr auto first = std::numeric_limits<std::int64_t>::min();
    std::int64_t count = time.time_since_epoch().count();
    if (time != Timestamp::max())
        count = count < first + pg::epoch_us ? first : count - pg::epoch_us;
    return binary_integer(count);
}

void reject_zero_byte(std::string_view content) {
    if (content.find('\0') == std::string_view::npos) return;
    throw Error(
        ErrorCode::database, "a parameter contains a zero byte, which its type does not allow",
        {.sqlstate = "22021"});
}

} // namespace

void PgParameters::add(const Parameters& values, const std::vector<Oid>& types) {
    check_parameter_count(types.size(), values.size());
    for (std::size_t i = 0; i < values.size(); ++i) add_one(values[i], types[i]);
}

void PgParameters::add_one(const Value& value, Oid type) {
    if (std::holds_alternative<Null>(value)) {
        add_text(nullptr);
    } else if (const auto* truth = std::get_if<bool>(&value)) {
        add_text(*truth ? "true" : "false");
    } else if (const auto* number = std::get_if<std::int64_t>(&value)) {
        if (type != pg::int8) return add_stored_text(std::to_string(*number));
        add_raw(texts_.emplace_back(binary_integer(*number)));
    } else if (const auto* real = std::get_if<double>(&value)) {
        add_stored_text(fmt::format("{}", *real)); // the shortest text that loses no precision
    } else if (const auto* text = std::get_if<std::string>(&value)) {
        if (takes_raw(type)) return add_raw(*text);
        reject_zero_byte(*text);
        add_text(text->c_str());
    } else if (const auto* bytes = std::get_if<Bytes>(&value)) {
        if (takes_raw(type) || is_binary_array(type, *bytes)) return add_raw(as_chars(*bytes));
        reject_zero_byte(as_chars(*bytes));
        add_stored_text(std::string(as_chars(*bytes)));
    } else if (const auto* time = std::get_if<Timestamp>(&value)) {
        if (type != pg::timestamptz && type != pg::timestamp)
            return add_stored_text(format_timestamp(*time) + "+00");
        add_raw(texts_.emplace_back(binary_time(*time)));
    } else {
        throw Error(ErrorCode::database, "a parameter has an unsupported type");
    }
}

void PgParameters::clear() noexcept {
    constexpr std::size_t max_kept = 1'000;
    if (pointers_.size() > max_kept) *this = {};
    texts_.clear();
    pointers_.clear();
    lengths_.clear();
    formats_.clear();
}

void PgParameters::add_text(const char* text) {
    pointers_.push_back(text);
    lengths_.push_back(0); // ignored for text
    formats_.push_back(0);
}

void PgParameters::add_stored_text(std::string text) {
    add_text(texts_.emplace_back(std::move(text)).c_str());
}

void PgParameters::add_raw(std::string_view content) {
    if (content.size() > static_cast<std::size_t>(std::numeric_limits<int>::max()))
        throw Error(ErrorCode::database, "a parameter exceeds PostgreSQL's size limit (1 GiB)");
    // libpq would send a null pointer as SQL NULL.
    pointers_.push_back(content.data() == nullptr ? "" : content.data());
    lengths_.push_back(static_cast<int>(content.size()));
    formats_.push_back(1);
}

} // namespace rowq::detail::db
