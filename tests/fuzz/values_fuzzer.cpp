// Value encoding: values round-trip, and decoders reject malformed content with a typed error.
#include "core/foundation/base/value_conversions.hpp"
#include "core/storage/db/mysql/text_protocol.hpp"
#include "core/storage/db/postgres/parameters.hpp"
#include "core/storage/db/postgres/result_decoding.hpp"
#include "fuzz.hpp"

#include <rowq/error.hpp>

#include <array>
#include <cmath>
#include <string>

namespace rowq::test {

namespace {

using namespace detail::db;

// An independent decoder for exactly one MySQL literal. Rejects anything that depends on sql_mode.
std::string decode_literal(std::string_view sql) {
    const auto take = [&](std::string_view prefix) {
        const bool found = sql.starts_with(prefix);
        if (found) sql.remove_prefix(prefix.size());
        return found;
    };
    const bool has_charset = take("_utf8mb4") || take("_binary");
    const bool hex = take(" X");
    require(take("'") && sql.ends_with('\''), "the literal is quoted");
    sql.remove_suffix(1);
    std::string content;
    while (!sql.empty()) {
        if (hex) {
            const std::string digits(sql.substr(0, 2));
            require(
                std::strspn(digits.c_str(), "0123456789ABCDEF") == 2, "hex digits come in pairs");
            content += static_cast<char>(std::stoi(digits, nullptr, 16));
            sql.remove_prefix(2);
        } else if (take("''")) {
            content += '\'';
        } else {
            require(sql[0] != '\'' && sql[0] != '\\', "no lone quote and no backslash");
            require(has_charset || (sql[0] & 0x80) == 0, "non-ASCII text names its character set");
            content += sql[0];
            sql.remove_prefix(1);
        }
    }
    return content;
}

std::string mysql_literal(const Value& value) {
    std::string sql;
    append_statement(sql, "?1", {value});
    return sql;
}

void check_postgres_round_trip(const Value& value, Oid type) {
    const Parameters values{value};
    PgParameters parameters;
    parameters.add(values, {type});
    const auto sent = parameters.from(0);
    const Value read =
        *sent.formats == 0
            ? read_text(type, *sent.values)
            : read_binary(type, {*sent.values, static_cast<std::size_t>(*sent.lengths)});
    require(read == value, "a PostgreSQL parameter round-trips");
}

// The last byte selects the column's type.
void check_postgres_decoders(std::string_view input) {
    constexpr std::array types{pg::boolean, pg::bytea,  pg::int2, pg::int4,      pg::int8,
                               pg::float4,  pg::float8, pg::date, pg::timestamp, pg::timestamptz,
                               pg::numeric, pg::uuid,   pg::jsonb};
    if (input.empty()) return;
    const Oid type = types[static_cast<unsigned char>(input.back()) % types.size()];
    input.remove_suffix(1);
    for (const auto decode : {read_text, read_binary}) {
        try {
            static_cast<void>(decode(type, input));
        } catch (const Error& error) {
            require(error.code() == ErrorCode::schema, "bad content is a schema error");
        }
    }
}

} // namespace

void fuzz(std::string_view input) {
    const auto* const data = reinterpret_cast<const std::byte*>(input.data());
    const Value bytes = Bytes(data, data + input.size());
    const Value text = std::string(input);
    const auto integer = number_from<std::int64_t>(input);
    const auto real = number_from<double>(input);

    require(decode_literal(mysql_literal(text)) == input, "a MySQL text literal round-trips");
    require(decode_literal(mysql_literal(bytes)) == input, "a MySQL binary literal round-trips");
    require(std::stoll(mysql_literal(integer)) == integer, "a MySQL integer round-trips");
    check_postgres_round_trip(text, pg::text);
    check_postgres_round_trip(bytes, pg::bytea);
    check_postgres_round_trip(integer, pg::int8);
    check_postgres_round_trip(Timestamp(std::chrono::microseconds(integer / 2)), pg::timestamptz);
    if (std::isfinite(real)) {
        require(std::atof(mysql_literal(real).c_str()) == real, "a MySQL double round-trips");
        require(detail::as_double(as_text(real).value()) == real, "a double round-trips as text");
        check_postgres_round_trip(real, pg::float8);
    }
    if (const auto number = detail::as_double(text); number && std::isfinite(*number))
        require(*number == std::atof(std::string(input).c_str()), "as_double agrees with atof");
    check_postgres_decoders(input);
}

} // namespace rowq::test
