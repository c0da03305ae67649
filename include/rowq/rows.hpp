// The result of a statement that was run with Tx::run() or TestDatabase::run().
#pragma once

#include <rowq/detail/access.hpp>
#include <rowq/detail/columns.hpp>
#include <rowq/detail/tx_state.hpp>
#include <rowq/error.hpp>
#include <rowq/value.hpp>

#include <cstddef>
#include <cstdint>
#include <memory>
#include <span>
#include <stdexcept>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace rowq {

/// The rows that a statement returned, as a sized random-access range, and its affected row count.
///
/// @par Lifetime
/// Owns its data and may outlive the transaction. Iterators are valid as long as the Rows.
/// @par Thread safety
/// Safe to read from any thread.
class Rows {
public:
    /// One row. It shares ownership of the result, so a copy is cheap and may outlive its Rows.
    class Row {
    public:
        /// Returns a column, by zero-based index, as bool, an integer, a floating point number,
        /// std::string, Bytes, Timestamp, a type with a ColumnCodec, or std::optional of these.
        /// @throws Error `database` if the conversion is lossy, or for NULL if T is not optional.
        /// @throws std::out_of_range if `index` is not below size().
        template <class T>
        [[nodiscard]] T get(std::size_t index) const {
            Value value = (*this)[index];
            try {
                return detail::read_column<T>(value);
            } catch (const detail::Undecodable& error) {
                throw Error(
                    ErrorCode::database, "cannot read result column " + std::to_string(index) +
                                             " (\"" + result_->column_names[index] +
                                             "\"): " + error.what());
            }
        }

        /// Returns a column by name. If no name matches exactly, ASCII case is ignored.
        /// @throws Error `schema` if no column or several columns match; otherwise as get(index).
        template <class T>
        [[nodiscard]] T get(std::string_view name) const {
            return get<T>(result_->column_index(name));
        }

        /// Returns a column's unconverted value, whose type may differ between databases.
        /// @throws std::out_of_range if `index` is not below size().
        [[nodiscard]] const Value& operator[](std::size_t index) const {
            check_index("column", index, size());
            return result_->values[offset_ + index];
        }
        /// Returns a column's unconverted value by name.
        /// @throws Error `schema` if no column or several columns match.
        [[nodiscard]] const Value& operator[](std::string_view name) const {
            return (*this)[result_->column_index(name)];
        }

        /// Returns the number of columns.
        [[nodiscard]] std::size_t size() const noexcept { return result_->column_names.size(); }

    private:
        friend class Rows;
        Row(std::shared_ptr<const detail::StatementResult> result, std::size_t offset) noexcept
            : result_(std::move(result)), offset_(offset) {}

        std::shared_ptr<const detail::StatementResult> result_;
        std::size_t offset_; // index of this row's first value in result_->values
    };

    using value_type = Row;                                  ///< the element type
    using size_type = std::size_t;                           ///< the type of a row count or index
    using const_iterator = std::vector<Row>::const_iterator; ///< a random-access iterator
    using iterator = const_iterator;                         ///< rows cannot be changed

    /// Creates a result without rows or columns.
    Rows() = default;

    /// Returns an iterator to the first row.
    [[nodiscard]] iterator begin() const noexcept { return rows_.begin(); }
    /// Returns an iterator past the last row.
    [[nodiscard]] iterator end() const noexcept { return rows_.end(); }
    /// Returns the number of rows.
    [[nodiscard]] std::size_t size() const noexcept { return rows_.size(); }
    /// True if the statement returned no rows.
    [[nodiscard]] bool empty() const noexcept { return rows_.empty(); }

    /// Returns a row by zero-based index.
    /// @throws std::out_of_range if `index` is not below size().
    [[nodiscard]] Row operator[](std::size_t index) const {
        check_index("row", index, size());
        return rows_[index];
    }
    /// Returns the first row.
    /// @throws std::out_of_range if there is none.
    [[nodiscard]] Row front() const { return (*this)[0]; }
    /// Returns the last row.
    /// @throws std::out_of_range if there is none.
    [[nodiscard]] Row back() const { return (*this)[empty() ? 0 : size() - 1]; }

    /// Returns the column names in order, even for a query that found no rows. The span is valid as
    /// long as this object.
    [[nodiscard]] std::span<const std::string> column_names() const noexcept {
        if (!result_) return {};
        return result_->column_names;
    }

    /// Returns the number of rows inserted, updated or deleted or, for a query, returned.
    [[nodiscard]] std::int64_t affected() const noexcept { return affected_; }

private:
    friend struct detail::Access;

    explicit Rows(detail::StatementResult result) : affected_(result.affected) {
        const std::size_t columns = result.column_names.size();
        if (columns == 0) return;
        result_ = std::make_shared<const detail::StatementResult>(std::move(result));
        rows_.reserve(result_->values.size() / columns);
        for (std::size_t offset = 0; offset < result_->values.size(); offset += columns)
            rows_.push_back(Row(result_, offset));
    }

    static void check_index(const char* what, std::size_t index, std::size_t count) {
        if (index >= count)
            throw std::out_of_range(
                std::string(what) + " index " + std::to_string(index) +
                " is out of range: the result's " + what + " count is " + std::to_string(count));
    }

    std::shared_ptr<const detail::StatementResult> result_; // null if there are no columns
    std::vector<Row> rows_;
    std::int64_t affected_ = 0;
};

} // namespace rowq
