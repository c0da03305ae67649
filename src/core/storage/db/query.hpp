// SQL statements, their parameters and their results.
#pragma once

#include "core/foundation/base/small_vector.hpp"

#include <rowq/value.hpp>

#include <cstddef>
#include <cstdint>
#include <functional>
#include <initializer_list>
#include <span>
#include <string>
#include <utility>
#include <vector>

namespace rowq::detail::db {

// A statement's text and its hash, which connections use as the key of their prepared statement
// cache. Must outlive every Call that refers to it.
class Query {
public:
    Query() = default;
    explicit Query(std::string text)
        : text_(std::move(text)), hash_(std::hash<std::string>()(text_)) {}

    [[nodiscard]] const std::string& text() const noexcept { return text_; }
    [[nodiscard]] std::size_t hash() const noexcept { return hash_; }
    [[nodiscard]] bool empty() const noexcept { return text_.empty(); }

    friend bool operator==(const Query& a, const Query& b) noexcept {
        return a.hash_ == b.hash_ && a.text_ == b.text_;
    }

private:
    std::string text_;
    std::size_t hash_ = 0;
};

using Parameters = SmallVector<Value, 10>; // the advisory claim query needs no allocation

// One execution of a Query, with parameters in placeholder order. A text parameter is valid for a
// column of any type: the server parses it (JSON, UUID, array literals, timestamps), or the driver
// sends it raw if the server expects bytes.
struct Call {
    const Query* query = nullptr;
    Parameters parameters;
    // Marks the second statement of a move between tables (copy, then delete). check_moves() throws
    // unless it affected as many rows as the preceding call. The PostgreSQL driver does not check.
    bool completes_move = false;
    // MySQL only: the statement takes named locks that the driver must release when the transaction
    // ends. Other servers have transaction-scoped locks.
    bool takes_named_locks = false;
    // The user wrote the statement: it may use $1 on every database, and gets column names.
    bool from_user = false;
    // SQLite only: a query ends after the row with which its values reach this size_of().
    std::size_t max_bytes = SIZE_MAX;
};

// `query` must outlive the call.
[[nodiscard]] inline Call make_call(
    const Query& query, std::initializer_list<Value> parameters = {}) {
    Call call{&query, {}};
    for (const auto& parameter : parameters) call.parameters.push_back(parameter);
    return call;
}

// The result of one Call: values in row-major order, and the number of rows changed or returned.
struct Result {
    std::size_t columns = 0;
    std::int64_t affected = 0;
    std::vector<Value> values;
    std::vector<std::string> column_names = {}; // filled only if Call::from_user is set

    [[nodiscard]] std::size_t rows() const noexcept {
        return columns == 0 ? 0 : values.size() / columns;
    }
    [[nodiscard]] Value& at(std::size_t row, std::size_t column) {
        return values.at(row * columns + column);
    }
    [[nodiscard]] const Value& at(std::size_t row, std::size_t column) const {
        return values.at(row * columns + column);
    }
    [[nodiscard]] std::span<const Value> row(std::size_t row) const {
        return std::span(values).subspan(row * columns, columns);
    }
};

// One Result per Call, in call order.
using Results = SmallVector<Result, 2>;

} // namespace rowq::detail::db
