// The transaction in which a row is acked, for its handler's own statements.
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

/// What a statement gave: its rows, and how many it changed. Owns them.
class Rows {
public:
    /// One row; valid as long as its Rows.
    class Row {
    public:
        /// A column, counted from 0, as bool, an integer, a floating point number, std::string, Bytes, Timestamp, or std::optional of these.
        /// @throws Error database: NULL where T is not optional, or content that T cannot hold without loss. std::out_of_range.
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

    /// Rows that the statement inserted, updated or deleted; where it returns rows, their number.
    [[nodiscard]] std::int64_t affected() const noexcept { return answer_.affected; }

private:
    detail::Answer answer_;
};

/// The transaction of a delivery. A handler that takes `rowq::Tx&` writes through it: ack() commits these writes together with the row's
/// settlement, or neither; every other outcome and every exception undoes them first. It begins with the first statement. A statement that
/// fails spoils it, on every database: nothing of it takes effect, whatever the handler returns.
///
/// Ends with the handler, and is to be used by its thread. One that was moved away and kept is refused: the row's outcome with
/// `transaction_held`, and each later call, too.
class Tx {
public:
    /// @internal
    explicit Tx(std::shared_ptr<detail::TxState> state) noexcept : state_(std::move(state)) {}
    Tx(Tx&&) noexcept = default;
    Tx& operator=(Tx&&) noexcept = default;

    /// Runs one statement and waits for its answer.
    /// @param sql with the database's own placeholders: $1 (PostgreSQL), ?1 or ? (SQLite, MySQL, MariaDB).
    /// @param values for them in their order: bool, numbers, text, Bytes, Timestamp, nullptr for NULL, std::optional of these.
    /// @throws Error database, schema: refused; a conflict (cause()) that leaves the handler has its row run again at once, with no attempt
    /// spent. lock_lost, lease_lost: the row is no longer this delivery's. transaction_held: the handler has returned.
    template <class... Values>
    Rows run(std::string sql, const Values&... values) {
        return Rows(state().run(std::move(sql), detail::parameters(values...)));
    }

    /// @internal
    [[nodiscard]] detail::TxState& state() const {
        if (!state_)
            throw Error(ErrorCode::transaction_held, "this transaction was moved to another place");
        return *state_;
    }
    /// @internal
    [[nodiscard]] bool moved_away() const noexcept { return state_ == nullptr; }

private:
    std::shared_ptr<detail::TxState> state_;
};

} // namespace rowq
