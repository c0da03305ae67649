// Converts between rowq values and PostgreSQL's wire formats.
#pragma once

#include "db/call.hpp"

#include <rowq/value.hpp>

#include <libpq-fe.h>

#include <cstddef>
#include <deque>
#include <string>
#include <string_view>
#include <vector>

namespace rowq::detail::db {

// Whether read_binary() supports the type. A statement that returns any other type, such as an
// enum, array or interval, requests its results as text so that the server formats them.
[[nodiscard]] bool reads_binary(Oid type) noexcept;

// Decode one non-NULL value. Integers, booleans, floats, bytes and timestamps keep their type;
// everything else becomes text. Infinite and out-of-range timestamps are clamped to the range of
// Timestamp. Both functions throw `schema` if the value is invalid for its type.
[[nodiscard]] Value read_binary(Oid type, std::string_view content);
[[nodiscard]] Value read_text(Oid type, std::string_view content);

// Decodes all rows and the affected row count into `result`.
void read_result(PGresult* answer, Result& result);

// The parameter arrays that libpq needs to execute one statement.
struct PgLaidOut {
    const char* const* values;
    const int* lengths;
    const int* formats;
};

// Encodes the parameters of all calls of a run for libpq. Values are not copied, so they must stay
// alive until they are sent.
class PgParameters {
public:
    // Appends the parameters of one call. `types` are the types that the server inferred. Throws
    // `database` if the counts differ, or if a value to be sent as text contains a NUL byte.
    void add(const Parameters& values, const std::vector<Oid>& types);

    // Removes all parameters. Keeps the capacity for reuse unless it is large.
    void clear() noexcept;

    // Returns the arrays from index `first` on. They are valid until the next add().
    [[nodiscard]] PgLaidOut from(std::size_t first) const noexcept {
        return {pointers_.data() + first, lengths_.data() + first, formats_.data() + first};
    }

private:
    void add_one(const Value& value, Oid type);
    void add_null();
    void add_text(const char* text);
    void add_own_text(std::string text);
    void add_raw(std::string_view content);

    // Stores values that had to be converted. A deque keeps pointers to its elements valid.
    std::deque<std::string> texts_;
    std::vector<const char*> pointers_;
    std::vector<int> lengths_;
    std::vector<int> formats_;
};

} // namespace rowq::detail::db
