// Lets a handler run its own statements in the transaction that acks its job.
#pragma once

#include <rowq/detail/columns.hpp>
#include <rowq/detail/tx_state.hpp>
#include <rowq/error.hpp>
#include <rowq/value.hpp>

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>
#include <vector>

namespace rowq {

/// Owns the result of a statement: the returned rows and the affected row count.
class Rows {
public:
    /// One row; valid as long as its Rows.
    class Row {
    public:
        /// Returns a column (zero-based) as bool, an integer, a floating point number, std::string,
        /// Bytes, Timestamp, or std::optional of these.
        /// @throws Error `database` if the conversion is lossy, or for NULL if T is not optional.
        /// @throws std::out_of_range if there is no such column.
        template <class T>
        [[nodiscard]] T get(std::size_t column) const {
            Value value = (*this)[column];
            try {
                return detail::read_column<T>(value);
            } catch (const detail::Undecodable& error) {
                throw Error(
                    ErrorCode::database,
                    "column " + std::to_string(column) + " of a row: " + error.what());
            }
        }
        [[nodiscard]] const Value& operator[](std::size_t column) const {
            if (column >= answer_->columns) throw std::out_of_range("a row has no such column");
            return answer_->values.at(row_ * answer_->columns + column);
        }

    private:
        friend class Rows;
        Row(const detail::Answer& answer, std::size_t row) noexcept : answer_(&answer), row_(row) {}
        const detail::Answer* answer_;
        std::size_t row_;
    };

    class Iterator {
    public:
        [[nodiscard]] Row operator*() const noexcept { return {*answer_, row_}; }
        Iterator& operator++() noexcept { return ++row_, *this; }
        friend bool operator==(const Iterator&, const Iterator&) = default;

    private:
        friend class Rows;
        Iterator(const detail::Answer& answer, std::size_t row) noexcept
            : answer_(&answer), row_(row) {}
        const detail::Answer* answer_;
        std::size_t row_;
    };

    /// @internal
    explicit Rows(detail::Answer answer) noexcept : answer_(std::move(answer)) {}

    [[nodiscard]] std::size_t size() const noexcept {
        return answer_.columns == 0 ? 0 : answer_.values.size() / answer_.columns;
    }
    [[nodiscard]] bool empty() const noexcept { return size() == 0; }
    /// @throws std::out_of_range
    [[nodiscard]] Row operator[](std::size_t row) const {
        if (row >= size()) throw std::out_of_range("there is no such row");
        return {answer_, row};
    }
    [[nodiscard]] Iterator begin() const noexcept { return {answer_, 0}; }
    [[nodiscard]] Iterator end() const noexcept { return {answer_, size()}; }

    /// Returns the number of rows inserted, updated or deleted or, for a query, returned.
    [[nodiscard]] std::int64_t affected() const noexcept { return answer_.affected; }

private:
    detail::Answer answer_;
};

/// The transaction of a delivery, passed to handlers that take `rowq::Tx&`.
///
/// It begins with the first statement. ack() commits the handler's writes atomically with the
/// settlement; any other outcome or an exception rolls them back. On every database, a failed
/// statement aborts the whole transaction, whatever the handler returns.
///
/// @par Lifetime
/// The transaction ends when the handler returns. If the Tx was moved out of the handler, the
/// outcome and every later call fail with `transaction_held`.
/// @par Thread safety
/// Use only on the handler's thread.
class Tx {
public:
    /// @internal
    explicit Tx(std::shared_ptr<detail::TxState> state) noexcept : state_(std::move(state)) {}
    Tx(Tx&&) noexcept = default;
    Tx& operator=(Tx&&) noexcept = default;

    /// Runs one statement and returns its result.
    ///
    /// @param sql Uses native placeholders: $1 (PostgreSQL), ?1 or ? (SQLite, MySQL, MariaDB).
    /// @param values The parameters in order: bool, numbers, text, Bytes, Timestamp, nullptr for
    ///   NULL, or std::optional of these.
    /// @throws Error with one of these codes:
    /// - `database`, `schema`: the statement failed. If an ErrorCause::conflict escapes from the
    ///   handler, the job reruns immediately without spending an attempt.
    /// - `lock_lost`, `lease_lost`: this delivery no longer owns the job.
    /// - `transaction_held`: the handler has already returned.
    template <class... Values>
    Rows run(std::string sql, const Values&... values) {
        return Rows(state().run(std::move(sql), detail::parameters(values...)));
    }

    /// @internal
    [[nodiscard]] detail::TxState& state() const {
        if (!state_)
            throw Error(ErrorCode::transaction_held, "cannot use a Tx that has been moved from");
        return *state_;
    }
    /// @internal
    [[nodiscard]] bool moved_away() const noexcept { return state_ == nullptr; }

private:
    std::shared_ptr<detail::TxState> state_;
};

} // namespace rowq
