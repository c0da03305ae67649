// Puts rows into a queue.
#pragma once

#include <rowq/broker.hpp>
#include <rowq/codec.hpp>
#include <rowq/detail/session_of.hpp>
#include <rowq/headers.hpp>
#include <rowq/routes.hpp>
#include <rowq/table.hpp>
#include <rowq/tx.hpp>
#include <rowq/value.hpp>

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <initializer_list>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <utility>
#include <vector>

namespace rowq {

/// What a pushed row carries beside its payload: `push(job, {.delay = 5min})`.
struct PushOptions {
    /// Due this long from now, by the broker's clock; at most 100 years. Needs a `retry_after` column. Default: what the database fills in
    /// where the column is `generated`, else now.
    std::optional<std::chrono::microseconds> delay = {};
    /// Due at this instant, in place of a delay: at most 100 years from now, and not before 1970. One that has passed lets the row start at once, ahead of
    /// those due later. Of rows pushed in one call, each is due a microsecond after the one before. Needs a `retry_after` column.
    std::optional<Timestamp> due_at = {};
    /// Smaller is claimed first. Needs a `priority` column. Default: what the database fills in where the column is `generated`, else 0.
    std::optional<std::int64_t> priority = {};
    /// A JSON object: its text, or what becomes one, see Headers. Needs a `headers` column. Default: what the database fills in where the column is `generated`, else {}.
    std::optional<Headers> headers = {};
    /// Text or an integer. Needs a `partition_key` column; in row mode the row's member holds it. Default: what the database fills in where the
    /// column is `generated`, else NULL.
    std::optional<Id> partition_key = {};
};

/// The statement by which a publisher writes one row.
struct InsertText {
    std::string
        sql; ///< with the database's own placeholders; returns the id where the database can
    std::vector<std::string>
        columns; ///< which column each of its parameters is for, in their order
};

namespace detail {

class PublisherCore {
public:
    PublisherCore(Broker& broker, const Description& table, std::string queue, bool row_mode);
    PublisherCore(PublisherCore&&) noexcept;
    PublisherCore& operator=(PublisherCore&&) noexcept;
    ~PublisherCore();
    // What the payload or the bound columns of a row get, by its number. May be asked for a row more than once, on any thread.
    using Row = std::function<std::vector<Value>(std::size_t)>;
    // All rows are written, or none: committed here, with what else a handler writes, or in a session of the user's.
    [[nodiscard]] std::vector<Id> push(
        std::size_t count, const Row& row, const PushOptions& options);
    [[nodiscard]] std::vector<Id> push(
        TxState& tx, std::size_t count, const Row& row, const PushOptions& options);
    [[nodiscard]] std::vector<Id> push(
        NativeSession session, std::size_t count, const Row& row, const PushOptions& options);
    // Like push(), but passes each id to `sink` instead of collecting them. A retried transaction
    // starts again at row 0. The ids are valid only once the call has returned.
    using IdSink = std::function<void(std::size_t row, const Id& id)>;
    void push_streamed(
        std::size_t count, const Row& row, const PushOptions& options, const IdSink& sink);
    void wake() const;
    [[nodiscard]] InsertText insert_text(const PushOptions& options) const;

private:
    struct State;
    struct Rows;
    class Push;
    std::unique_ptr<State> state_;
};

} // namespace detail

/// Writes Ts into one group of a table and wakes the subscriptions that read it: those of all brokers of the process, and on
/// PostgreSQL of other processes. Needs no started broker.
/// Safe to use from any thread. Once its broker is gone, push() throws `closed`.
/// In row mode T is the table's row type; an id that is `generated` is left to the database.
template <class T, class C = std::nullptr_t>
class Publisher {
public:
    /// @throws Error declaration: the table has no payload column or an id that nobody fills, a group is missing or given where the table
    /// has none.
    template <class Row, class... Members>
    Publisher(
        Broker& broker, const Table<Row, Members...>& table, std::string queue = {}, C codec = {})
        : core_(broker, table.description(), std::move(queue), table.row_mode) {
        constexpr bool row_fits = std::is_void_v<Row> || std::is_same_v<T, Row>;
        static_assert(row_fits, "a publisher of a row-mode table takes its row type");
        if constexpr (!row_fits) {
            return;
        } else if constexpr (!std::is_void_v<Row>) {
            encode_ = [members = table.members()](const T& row) {
                return detail::write_row(members, row);
            };
        } else if constexpr (std::is_null_pointer_v<C>) {
            encode_ = [](const T& job) { return one_value(DefaultCodec<T>{}.encode(job)); };
        } else {
            encode_ = [codec](const T& job) { return one_value(codec.encode(job)); };
        }
    }

    /// Into the queue that a name stands for: `Publisher<Order>{broker, routes.find("orders.created")}`.
    Publisher(Broker& broker, const Route& route, C codec = {})
        : Publisher(broker, route.table, route.queue, std::move(codec)) {}

    /// Writes one row and returns its id once it is committed.
    /// @throws Error publish (refused; nothing was written), header (not a JSON object), declaration (an option without its column), schema,
    /// connect, closed; outcome_unknown() may be set. What the codec throws passes through; row mode: std::out_of_range for a number that no
    /// column holds.
    Id push(const T& job, const PushOptions& options = {}) {
        return std::move(push_many(std::span(&job, 1), options).front());
    }

    /// Writes all rows in one transaction: all or none. Returns their ids in the same order. Throws what push() throws. Rows
    /// are encoded and sent half a MiB or 1,000 at a time, the later ones within the transaction, on any thread: a codec must not push.
    std::vector<Id> push_many(std::span<const T> jobs, const PushOptions& options = {}) {
        return core_.push(jobs.size(), encoded(jobs), options);
    }
    /// @copydoc push_many
    std::vector<Id> push_many(std::initializer_list<T> jobs, const PushOptions& options = {}) {
        return push_many(std::span(jobs.begin(), jobs.size()), options);
    }

    /// Writes into a handler's own transaction, on its database: there once the handler's row is acked, and only then; subscriptions are woken
    /// then, too. Returns and throws what the calls above do, and what Tx::run() throws.
    Id push(Tx& tx, const T& job, const PushOptions& options = {}) {
        return std::move(push_many(tx, std::span(&job, 1), options).front());
    }
    /// @copydoc push
    std::vector<Id> push_many(Tx& tx, std::span<const T> jobs, const PushOptions& options = {}) {
        return core_.push(tx.state(), jobs.size(), encoded(jobs), options);
    }

    /// Writes into the transaction that is open on a session of your own: the row is there once you commit it, and only then. Where none is open,
    /// it is committed at once. A row that is refused leaves your transaction as it was; the session's settings stay as they are.
    /// @param session a PGconn*, MYSQL* or sqlite3* with <rowq/native/..> included; another library's object with its header of <rowq/bridges/..>.
    /// Used by nobody else meanwhile, and waited for as long as it waits itself.
    /// @throws Error declaration: a session of another kind of database than the broker's, or one that is amid something else. conflict as
    /// cause(): on MySQL and MariaDB the server has rolled your transaction back. The others as above.
    template <detail::OwnSession Session>
    Id push(Session&& session, const T& job, const PushOptions& options = {}) {
        return std::move(push_many(session, std::span(&job, 1), options).front());
    }
    /// @copydoc push
    template <detail::OwnSession Session>
    std::vector<Id> push_many(
        Session&& session, std::span<const T> jobs, const PushOptions& options = {}) {
        return core_.push(
            detail::SessionOf<std::remove_cvref_t<Session>>::of(session), jobs.size(),
            encoded(jobs), options);
    }

    /// Lets the subscriptions that a push() wakes look for work now. Of use behind your own commit on MySQL and MariaDB, where they
    /// otherwise find the rows at their next poll; PostgreSQL and SQLite tell them by the commit itself, except where the broker has warned that it polls. Returns at once.
    void wake() const { core_.wake(); }

    /// What push() sends for one row, for a SQL layer of your own that is to write it: keep it for as long as you like. Columns that are left to the
    /// database are not in it. On MySQL and MariaDB, call wake() behind the commit.
    /// @param options with a value, whichever, for each further column that you give. @throws Error as push().
    [[nodiscard]] InsertText insert_text(const PushOptions& options = {}) const {
        return core_.insert_text(options);
    }

private:
    [[nodiscard]] detail::PublisherCore::Row encoded(std::span<const T> jobs) const {
        return [this, jobs](std::size_t i) { return encode_(jobs[i]); };
    }

    // Not by a list of initialisers, which are copied.
    [[nodiscard]] static std::vector<Value> one_value(Value value) {
        std::vector<Value> values;
        values.push_back(std::move(value));
        return values;
    }

    detail::PublisherCore core_;
    std::function<std::vector<Value>(const T&)> encode_;
};

} // namespace rowq
