// A statement on its way to a database, and what comes back.
#pragma once

#include "db/small_vector.hpp"

#include <rowq/value.hpp>

#include <cstddef>
#include <cstdint>
#include <functional>
#include <span>
#include <string>
#include <utility>
#include <vector>

namespace rowq::detail::db {

// A statement's text and its hash: connections know by the text what they have prepared. Alive as long as calls with it are made.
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

using Parameters = SmallVector<Value, 8>;

// One execution. Parameters stand in the order of the text's placeholders. A text parameter may be sent for a column of any type:
// the server parses it (JSON, UUID, arrays written as the database writes them, times); the driver sends it raw where the server
// expects bytes.
struct Call {
    const Query* query = nullptr;
    Parameters parameters;
    // The second half of a move: check_moves() fails unless it has changed as many rows as the first.
    bool completes_move = false;
    // Takes locks by name that end with the transaction. MySQL only, whose locks would outlive it: other servers see to it themselves.
    bool locks_names = false;
};

// What one call gave: rows in row-major order, and how many rows it changed or returned.
struct Result {
    std::size_t columns = 0;
    std::int64_t affected = 0;
    std::vector<Value> values;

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

// What the calls of a run gave, in their order.
using Results = SmallVector<Result, 2>;

} // namespace rowq::detail::db
