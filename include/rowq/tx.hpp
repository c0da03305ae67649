// Lets a handler run its own statements in the transaction that acks its job.
#pragma once

#include <rowq/detail/columns.hpp>
#include <rowq/detail/tx_state.hpp>
#include <rowq/error.hpp>
#include <rowq/rows.hpp>
#include <rowq/value.hpp>

#include <memory>
#include <string>
#include <string_view>
#include <utility>

namespace rowq {

/// The transaction of a delivery or a batch, passed to handlers that take `rowq::Tx&`.
///
/// It begins with the first statement. ack() commits the handler's writes atomically with the
/// settlement; any other outcome or an exception rolls them back. On every database, a failed
/// statement aborts the whole transaction, whatever the handler returns.
///
/// @par Lifetime
/// The transaction ends when the handler returns. If the Tx was moved out of the handler, the
/// outcome and every later call fail with `transaction_escaped`.
/// @par Thread safety
/// Use only on the handler's thread.
class Tx {
public:
    /// Moves the handle. The handler's parameter must hold it again when the handler returns.
    Tx(Tx&&) noexcept = default;
    /// Moves the handle, under the same rule as the move constructor.
    Tx& operator=(Tx&&) noexcept = default;

    /// Runs one statement and returns its result.
    ///
    /// @param sql Uses the placeholders `$1`, `$2`, ... on every database. They may repeat and come
    ///   in any order, and are not recognized inside literals, quoted names or comments.
    /// @param values One for each placeholder number: bool, a number, text, Bytes, Timestamp, Id, a
    ///   type with a ColumnCodec, std::optional of these, or nullptr or std::nullopt for NULL.
    /// @throws Error with one of these codes:
    /// - `database`, `schema`: the statement failed. If an ErrorCause::conflict escapes from the
    ///   handler, the job reruns immediately without spending an attempt.
    /// - `database`: the number of values does not match the placeholders.
    /// - `lock_lost`, `lease_lost`: this delivery no longer owns the job.
    /// - `transaction_escaped`: the handler has already returned.
    template <class... Values>
    Rows run(std::string_view sql, const Values&... values) {
        return detail::Access::make<Rows>(
            state().run(std::string(sql), detail::parameters(values...)));
    }

private:
    friend struct detail::Access;

    explicit Tx(std::shared_ptr<detail::TxState> state) noexcept : state_(std::move(state)) {}

    [[nodiscard]] detail::TxState& state() const {
        if (!state_)
            throw Error(ErrorCode::transaction_escaped, "cannot use a Tx that has been moved from");
        return *state_;
    }

    std::shared_ptr<detail::TxState> state_;
};

} // namespace rowq
