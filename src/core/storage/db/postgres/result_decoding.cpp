#include "core/storage/db/postgres/result_decoding.hpp"

#include "core/foundation/base/unique_handle.hpp"
#include "core/foundation/base/uuid.hpp"
#include "core/foundation/base/value_conversions.hpp"

#include <rowq/error.hpp>

#include <fmt/format.h>

#include <algorithm>
#include <bit>
#include <limits>

namespace rowq::detail::db {

namespace {

[[noreturn]] void throw_invalid_value(Oid type) {
    throw Error(
        ErrorCode::schema, fmt::format("the server sent an invalid value for type OID {}", type));
}

// Reads consecutive big-endian integers from a buffer.
class Reader {
public:
    Reader(Oid type, std::string_view content) : type_(type), rest_(content) {}

    template <class Unsigned>
    Unsigned take() {
        if (rest_.size() < sizeof(Unsigned)) throw_invalid_value(type_);
        std::uint64_t number = 0;
        for (std::size_t i = 0; i < sizeof(Unsigned); ++i)
            number = number << 8U | static_cast<unsigned char>(rest_[i]);
        rest_.remove_prefix(sizeof(Unsigned));
        return static_cast<Unsigned>(number);
    }

    // Like take(), but throws if any bytes remain.
    template <class Unsigned>
    Unsigned only() {
        const auto number = take<Unsigned>();
        if (!rest_.empty()) throw_invalid_value(type_);
        return number;
    }

private:
    Oid type_;
    std::string_view rest_;
};

// Converts microseconds since 2000. PostgreSQL encodes -infinity and infinity as the int64 limits.
Timestamp from_server_epoch(std::int64_t microseconds) {
    constexpr auto last = std::numeric_limits<std::int64_t>::max();
    constexpr auto first = std::numeric_limits<std::int64_t>::min();
    if (microseconds > last - pg::epoch_us) return Timestamp::max();
    if (microseconds == first) return Timestamp::min();
    return Timestamp(std::chrono::microseconds(microseconds + pg::epoch_us));
}

Timestamp from_server_days(std::int32_t days) {
    constexpr auto limit =
        std::numeric_limits<std::int64_t>::max() / pg::day_us - pg::epoch_days - 1;
    if (days > limit) return Timestamp::max();
    if (days < -limit) return Timestamp::min();
    return from_server_epoch(days * pg::day_us);
}

std::string uuid_text(std::string_view content) {
    if (content.size() != uuid_size) throw_invalid_value(pg::uuid);
    return format_uuid(content);
}

// Converts a binary `numeric` to text. Its digits are in base 10,000, and `weight` is the exponent
// of the first one.
std::string numeric_text(std::string_view content) {
    Reader reader(pg::numeric, content);
    const auto count = reader.take<std::uint16_t>();
    const int weight = static_cast<std::int16_t>(reader.take<std::uint16_t>());
    const auto sign = reader.take<std::uint16_t>();
    const auto scale = reader.take<std::uint16_t>();
    if (sign == 0xC000) return "NaN";
    if (sign == 0xD000) return "Infinity";
    if (sign == 0xF000) return "-Infinity";
    std::vector<int> digits;
    digits.reserve(count);
    for (int i = 0; i < count; ++i) digits.push_back(reader.take<std::uint16_t>());
    const auto digit = [&](int power) {
        const auto index = static_cast<std::size_t>(weight - power);
        return power <= weight && index < digits.size() ? digits[index] : 0;
    };
    std::string text = sign == 0x4000 ? "-" : "";
    text += std::to_string(digit(std::max(weight, 0)));
    for (int power = weight - 1; power >= 0; --power) text += fmt::format("{:04}", digit(power));
    if (scale == 0) return text;
    std::string fraction;
    for (int power = -1; fraction.size() < scale; --power)
        fraction += fmt::format("{:04}", digit(power));
    return text + '.' + fraction.substr(0, scale);
}

template <class Number>
Number number_of(Oid type, std::string_view content) {
    if (const auto number = parse_number<Number>(content)) return *number;
    throw_invalid_value(type);
}

// Parses an ISO date or timestamp in UTC. Years after 9999, BC dates and infinities, which
// parse_timestamp() rejects, become Timestamp::min() or max().
Timestamp time_of(std::string_view content) {
    if (const auto time = parse_timestamp(content)) return *time;
    if (content.size() == 10) // a date without a time
        if (const auto time = parse_timestamp(std::string(content) + " 00:00:00")) return *time;
    const bool early = content.starts_with('-') || content.ends_with("BC");
    return early ? Timestamp::min() : Timestamp::max();
}

Bytes bytes_of_text(std::string_view content) {
    std::size_t size = 0;
    const std::string text(content); // libpq needs a NUL terminator
    const UniqueHandle<unsigned char, PQfreemem> bytes(
        PQunescapeBytea(reinterpret_cast<const unsigned char*>(text.c_str()), &size));
    if (!bytes) throw_invalid_value(pg::bytea);
    return copy_bytes({reinterpret_cast<const char*>(bytes.get()), size});
}

} // namespace

bool reads_binary(Oid type) noexcept {
    constexpr auto types = std::to_array(
        {pg::boolean, pg::bytea,  pg::one_char, pg::name, pg::int8,      pg::int2,
         pg::int4,    pg::text,   pg::oid,      pg::json, pg::float4,    pg::float8,
         pg::unknown, pg::bpchar, pg::varchar,  pg::date, pg::timestamp, pg::timestamptz,
         pg::numeric, pg::uuid,   pg::jsonb});
    return std::ranges::find(types, type) != types.end();
}

Value read_binary(Oid type, std::string_view content) {
    Reader reader(type, content);
    switch (type) {
    case pg::boolean: return reader.only<std::uint8_t>() != 0;
    case pg::int2: return std::int64_t{static_cast<std::int16_t>(reader.only<std::uint16_t>())};
    case pg::int4: return std::int64_t{static_cast<std::int32_t>(reader.only<std::uint32_t>())};
    case pg::int8: return static_cast<std::int64_t>(reader.only<std::uint64_t>());
    case pg::oid: return std::int64_t{reader.only<std::uint32_t>()};
    case pg::float4: return double{std::bit_cast<float>(reader.only<std::uint32_t>())};
    case pg::float8: return std::bit_cast<double>(reader.only<std::uint64_t>());
    case pg::bytea: return copy_bytes(content);
    case pg::timestamp:
    case pg::timestamptz:
        return from_server_epoch(static_cast<std::int64_t>(reader.only<std::uint64_t>()));
    case pg::date: return from_server_days(static_cast<std::int32_t>(reader.only<std::uint32_t>()));
    case pg::numeric: return numeric_text(content);
    case pg::uuid: return uuid_text(content);
    case pg::jsonb:
        if (reader.take<std::uint8_t>() != 1) throw_invalid_value(type); // format version
        return std::string(content.substr(1));
    default: return std::string(content);
    }
}

Value read_text(Oid type, std::string_view content) {
    switch (type) {
    case pg::boolean: return content == "t";
    case pg::int2:
    case pg::int4:
    case pg::int8:
    case pg::oid: return number_of<std::int64_t>(type, content);
    case pg::float4: return double{number_of<float>(type, content)};
    case pg::float8: return number_of<double>(type, content);
    case pg::bytea: return bytes_of_text(content);
    case pg::timestamp:
    case pg::timestamptz:
    case pg::date: return time_of(content);
    default: return std::string(content);
    }
}

void read_result(PGresult* response, Result& result) {
    result.affected = parse_number<std::int64_t>(PQcmdTuples(response)).value_or(0);
    const int columns = PQnfields(response);
    const int rows = PQntuples(response);
    result.columns = static_cast<std::size_t>(columns);
    result.values.resize(static_cast<std::size_t>(rows) * result.columns);
    for (int column = 0; column < columns; ++column) {
        const Oid type = PQftype(response, column);
        const auto read = PQfformat(response, column) == 1 ? read_binary : read_text;
        auto cell = static_cast<std::size_t>(column);
        for (int row = 0; row < rows; ++row, cell += result.columns) {
            if (PQgetisnull(response, row, column) != 0) continue;
            const std::string_view content(
                PQgetvalue(response, row, column),
                static_cast<std::size_t>(PQgetlength(response, row, column)));
            result.values[cell] = read(type, content);
        }
    }
}

} // namespace rowq::detail::db
