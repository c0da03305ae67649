#include "core/storage/sql/postgres/arrays.hpp"

#include "core/foundation/base/value_conversions.hpp"

namespace rowq::detail::sql {

namespace {

void append_big_endian(Bytes& array, std::int64_t number, unsigned size = 4) {
    for (unsigned shift = 8 * size; shift > 0; shift -= 8)
        array.push_back(static_cast<std::byte>(static_cast<std::uint64_t>(number) >> (shift - 8)));
}

void append_element(Bytes& array, const Value& value) {
    if (std::holds_alternative<Null>(value)) return append_big_endian(array, -1);
    if (const auto* number = std::get_if<std::int64_t>(&value)) {
        append_big_endian(array, sizeof *number);
        return append_big_endian(array, *number, sizeof *number);
    }
    const auto* text = std::get_if<std::string>(&value);
    const auto bytes =
        text != nullptr ? std::as_bytes(std::span(*text)) : std::span(std::get<Bytes>(value));
    append_big_endian(array, std::ssize(bytes));
    array.insert(array.end(), bytes.begin(), bytes.end());
}

std::int64_t element_oid(ArrayType type) noexcept {
    constexpr std::int64_t bytea = 17, bigint = 20, text = 25;
    return type == ArrayType::bigint ? bigint : type == ArrayType::text ? text : bytea;
}

} // namespace

std::string_view type_name(ArrayType type) noexcept {
    return type == ArrayType::bigint ? "bigint[]" : type == ArrayType::text ? "text[]" : "bytea[]";
}

std::vector<Value> postgres_arrays(
    std::span<const Value> rows, std::span<const ArrayType> columns) {
    constexpr std::int64_t dimensions = 1, may_have_nulls = 1, first_index = 1;
    const std::int64_t length = std::ssize(rows) / std::ssize(columns);
    std::vector<Value> arrays;
    for (std::size_t column = 0; column < columns.size(); ++column) {
        Bytes array;
        for (const auto field :
             {dimensions, may_have_nulls, element_oid(columns[column]), length, first_index})
            append_big_endian(array, field);
        for (std::size_t i = column; i < rows.size(); i += columns.size())
            append_element(array, rows[i]);
        arrays.emplace_back(std::move(array));
    }
    return arrays;
}

} // namespace rowq::detail::sql
