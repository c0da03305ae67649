// Assembles SQL text: quoting, and fragments that contain parameters.
#pragma once

#include "core/storage/sql/dialect.hpp"

#include <rowq/value.hpp>

#include <cstddef>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace rowq::detail::sql {

[[nodiscard]] std::string lower(std::string_view text);   // ASCII letters
[[nodiscard]] std::string literal(std::string_view text); // 'it''s'
[[nodiscard]] std::string constant(const Value& value);   // of text, an integer or a boolean
[[nodiscard]] std::string is_one_of(const std::vector<Value>& values); // " = 1" or " IN (1, 2)"
[[nodiscard]] std::string joined(const std::vector<std::string>& parts, std::string_view between);

// Quotes an identifier with `mark`, as in "na""me". Throws `invalid_config` if the name is empty,
// contains a zero byte or exceeds `max_bytes` bytes.
[[nodiscard]] std::string quoted(
    std::string_view name, std::size_t max_bytes, std::string_view server, char mark = '"');

// Builds a name such as "jobs_claim". Truncates `relation` at a UTF-8 character boundary if the
// name would exceed `max_bytes` bytes.
[[nodiscard]] std::string index_name(
    std::string_view relation, std::string_view suffix, std::size_t max_bytes);

// A fragment of SQL, such as `"id = " + Parameter::id`. Placeholders are numbered only when the
// statement is complete, so fragments can be combined in any order.
class Sql {
public:
    Sql() = default;
    Sql(const char* text) : text_(text) {}
    Sql(std::string text) : text_(std::move(text)) {}
    Sql(std::string_view text) : text_(text) {}
    // A placeholder. All uses of `parameter` get the same number, unless `shared` is false.
    Sql(Parameter parameter, bool shared = true) : placeholders_{{0, parameter, shared, {}}} {}
    // A placeholder for a time. It shares its number only with those of the same encoding.
    Sql(Parameter parameter, const TimeEncoding& time, bool shared = true)
        : placeholders_{{0, parameter, shared, time}} {}
    // A placeholder that carries its value, for statements that are built for one use.
    [[nodiscard]] static Sql value(Value constant);

    Sql& operator<<(const Sql& next); // appends
    [[nodiscard]] bool empty() const noexcept { return text_.empty() && placeholders_.empty(); }
    [[nodiscard]] Statement build(const Dialect& dialect, std::vector<Output> outputs = {}) const;

private:
    struct Placeholder {
        std::size_t offset;
        Parameter parameter;
        bool shared;
        TimeEncoding time;
    };
    std::string text_;
    std::vector<Placeholder> placeholders_;
    std::vector<Value> constants_; // one for each Parameter::constant
};

[[nodiscard]] Sql operator+(Sql left, const Sql& right);
[[nodiscard]] inline Sql operator+(const char* left, Parameter right) { return Sql(left) + right; }

// These functions ignore empty parts, and return an empty fragment if none remain.
[[nodiscard]] Sql separated(const std::vector<Sql>& parts, std::string_view separator);
[[nodiscard]] Sql conjunction(const std::vector<Sql>& conditions); // "a AND b"
[[nodiscard]] Sql where(const std::vector<Sql>& conditions);       // " WHERE a AND b"

struct ResultColumn {
    std::string expression;
    Output output;
};
using ResultColumns = std::vector<ResultColumn>;
[[nodiscard]] std::string expressions(const ResultColumns& columns);
[[nodiscard]] std::vector<Output> outputs(const ResultColumns& columns);

} // namespace rowq::detail::sql
