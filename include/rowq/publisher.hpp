// Enqueues jobs.
#pragma once

#include <rowq/broker.hpp>
#include <rowq/client_session.hpp>
#include <rowq/codec.hpp>
#include <rowq/detail/api.hpp>
#include <rowq/detail/job_codec.hpp>
#include <rowq/detail/session_of.hpp>
#include <rowq/push_options.hpp>
#include <rowq/routes.hpp>
#include <rowq/table.hpp>
#include <rowq/tx.hpp>
#include <rowq/unique.hpp>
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
#include <string_view>
#include <utility>
#include <vector>

namespace rowq {

/// The statement that a publisher uses to insert one job.
struct InsertStatement {
    /// Uses the database's native placeholders, and returns the id if the database supports that.
    std::string sql;
    /// The column for each parameter, in parameter order.
    std::vector<std::string> columns;
};

namespace detail {

template <class T>
concept PushSession = SupportedSession<T> || std::same_as<std::remove_cvref_t<T>, Tx> ||
    std::derived_from<std::remove_cvref_t<T>, ClientSession>;

class PublisherCore {
public:
    ROWQ_API PublisherCore(
        Broker& broker, const Description& table, std::string_view queue, bool row_mode);
    ROWQ_API PublisherCore(PublisherCore&&) noexcept;
    ROWQ_API PublisherCore& operator=(PublisherCore&&) noexcept;
    ROWQ_API ~PublisherCore();
    // Returns the payload or bound column values of the job at an index. May be called more than
    // once for an index, on any thread.
    using EncodeJob = std::function<std::vector<Value>(std::size_t)>;
    // A callback that receives each new job's id; push() then returns no ids. If the transaction is
    // retried, the calls restart at index 0. The ids are final only once push() has returned.
    using IdSink = std::function<void(std::size_t index, const Id& id)>;
    // Where a push writes. Default: in a new transaction.
    struct Destination {
        TxState* tx = nullptr;
        std::optional<NativeSession> session = {};
        ClientSession* client = nullptr;
    };
    struct JobOptions {
        const PushOptions& options;
        std::string_view queue;
    };
    // Inserts all jobs or none. `each` is empty, or has an element for each job.
    ROWQ_API std::vector<Id> push(
        const Destination& to, std::size_t count, const EncodeJob& encode,
        const PushOptions& options, const IdSink& sink = {}, std::span<const JobOptions> each = {});
    // Encodes only the jobs that it tries to insert.
    [[nodiscard]] ROWQ_API std::vector<PushResult> push_unique(
        const Destination& to, std::span<const std::string> keys, const EncodeJob& encode,
        const UniqueOptions& options);
    ROWQ_API void wake() const;
    [[nodiscard]] ROWQ_API InsertStatement insert_statement(const PushOptions& options) const;

private:
    struct State;
    class Push;
    std::unique_ptr<State> state_;
};

} // namespace detail

/// Enqueues jobs of type T in one queue and wakes its subscriptions: those in this process and, on
/// PostgreSQL, those in other processes that are connected to the same server.
///
/// In row mode, T is the table's row type, and the database assigns a `generated` id. In payload
/// mode, T may be a std::optional; std::nullopt writes a NULL payload.
///
/// @par Lifetime
/// The broker need not be started. After it is destroyed, push() throws `closed`.
/// @par Thread safety
/// Safe to use from any thread.
template <class T, class C = std::nullptr_t>
class Publisher {
public:
    /// Creates a publisher without connecting. Copies the table description and the queue name.
    /// @param queue Required if the table has a queue column; otherwise it must be empty.
    /// @param codec Encodes the payload. Default: DefaultCodec<T>.
    /// @throws Error `invalid_config` if `queue` breaks that rule, the payload column is missing,
    ///   or the id is not `generated`, declared as a UUID or bound to a member.
    template <TableDescription TableType>
    Publisher(Broker& broker, const TableType& table, std::string_view queue = {}, C codec = {})
        : core_(broker, detail::Access::description(table), queue, detail::is_row_mode(table)),
          encode_(detail::make_encoder<T>(table, std::move(codec))) {}

    /// Publishes to a route's queue: `Publisher<Order>{broker, routes.find("orders.created")}`.
    /// @throws Error `invalid_config` if T does not fit the route's table; see AnyTable.
    Publisher(Broker& broker, const Route& route, C codec = {})
        : Publisher(broker, route.table, route.queue, std::move(codec)) {}

    /// Enqueues one job and returns its id after the commit. Exceptions from the codec propagate.
    ///
    /// @throws Error `publish` (rejected; nothing was written), `header` (not a JSON object),
    ///   `invalid_config` (an option's column is missing), `schema`, `connect` or `closed`. Check
    ///   Error::outcome_unknown() before retrying.
    /// @throws std::out_of_range in row mode, if a member is too large to store.
    Id push(const T& job, const PushOptions& options = {}) {
        return std::move(push_many(std::span(&job, 1), options).front());
    }

    /// Enqueues all jobs in one transaction and returns their ids in order. Throws like push().
    ///
    /// Jobs are encoded and sent in chunks of 512 KiB or 1,000 rows. Later chunks are encoded
    /// inside the transaction, possibly on another thread, so a codec must not push.
    std::vector<Id> push_many(std::span<const T> jobs, const PushOptions& options = {}) {
        return core_.push({}, jobs.size(), encoded(jobs), options);
    }
    /// Enqueues a braced list of jobs: `push_many({"a", "b"})`.
    std::vector<Id> push_many(std::initializer_list<T> jobs, const PushOptions& options = {}) {
        return push_many(std::span(jobs.begin(), jobs.size()), options);
    }
    /// Enqueues jobs that each have their own options and queue, in one transaction.
    std::vector<Id> push_many(std::span<const NewJob<T>> jobs, const PushOptions& options = {}) {
        return push_each({}, jobs, options);
    }

    /// Enqueues on your own connection (the outbox pattern), or in a handler's transaction.
    ///
    /// The job commits with the open transaction, or immediately if there is none. A rejected job
    /// leaves your transaction intact. Session settings are not changed. With a Tx, the job becomes
    /// visible when the handler's job is acked, and errors act as in Tx::run().
    ///
    /// @param session A Tx, a PGconn*, MYSQL* or sqlite3* (include <rowq/native/..>), another
    ///   library's object (include <rowq/bridges/..>), or a ClientSession. No other thread may use
    ///   a connection during the call. Only the session's own timeouts apply.
    /// @throws Error `invalid_config` if the session is busy or is for a different kind of database
    ///   than the broker; otherwise as push(job). On MySQL and MariaDB, ErrorCause::conflict means
    ///   that the server has rolled your transaction back.
    template <detail::PushSession Session>
    Id push(Session&& session, const T& job, const PushOptions& options = {}) {
        return std::move(push_many(session, std::span(&job, 1), options).front());
    }
    /// Enqueues all jobs or none on your own connection and returns their ids in order.
    template <detail::PushSession Session>
    std::vector<Id> push_many(
        Session&& session, std::span<const T> jobs, const PushOptions& options = {}) {
        return core_.push(destination(session), jobs.size(), encoded(jobs), options);
    }
    /// Enqueues a braced list of jobs on your own connection: `push_many(session, {"a", "b"})`.
    template <detail::PushSession Session>
    std::vector<Id> push_many(
        Session&& session, std::initializer_list<T> jobs, const PushOptions& options = {}) {
        return push_many(session, std::span(jobs.begin(), jobs.size()), options);
    }
    /// Enqueues jobs that each have their own options and queue, on your own connection.
    template <detail::PushSession Session>
    std::vector<Id> push_many(
        Session&& session, std::span<const NewJob<T>> jobs, const PushOptions& options = {}) {
        return push_each(destination(session), jobs, options);
    }

    /// Enqueues a job unless an unfinished job of this queue has the same key; see OnConflict. A
    /// duplicate is a result, not an error. Needs Table::unique_key() and the control tables.
    ///
    /// @param key 1 to 255 bytes of UTF-8 without zero bytes. Case-sensitive.
    /// @throws Error `schema` without those or the index, `invalid_config` for an invalid key or
    ///   options that the table does not support; otherwise as push().
    PushResult push_unique(
        const std::string& key, const T& job, const UniqueOptions& options = {}) {
        return unique_one({}, key, job, options);
    }
    /// Like push_unique(), for several jobs in one transaction. Returns one result per job.
    ///
    /// If a key repeats, its first job counts, or its last with OnConflict::replace. The others
    /// are reported as duplicates.
    std::vector<PushResult> push_many_unique(
        const std::vector<UniqueJob<T>>& jobs, const UniqueOptions& options = {}) {
        return unique_many({}, jobs, options);
    }
    /// Like push_unique(), in a transaction on the broker's database; see push(session, job).
    /// Other pushes of the key wait for your commit. Also reads through the broker's connections.
    template <detail::PushSession Session>
    PushResult push_unique(
        Session&& session, const std::string& key, const T& job,
        const UniqueOptions& options = {}) {
        return unique_one(destination(session), key, job, options);
    }
    /// Like push_many_unique(), on your own connection.
    template <detail::PushSession Session>
    std::vector<PushResult> push_many_unique(
        Session&& session, const std::vector<UniqueJob<T>>& jobs,
        const UniqueOptions& options = {}) {
        return unique_many(destination(session), jobs, options);
    }

    /// Makes this queue's subscriptions poll immediately, as push() does. Does not block.
    ///
    /// Call it after your own commit on MySQL and MariaDB to avoid waiting for the next poll. On
    /// PostgreSQL and SQLite the commit itself wakes them, unless the broker has warned that it
    /// only polls.
    void wake() const { core_.wake(); }

    /// Returns the statement that push() uses for one job, to run through your own SQL layer.
    ///
    /// The result may be kept indefinitely. It omits columns that the database fills. On MySQL and
    /// MariaDB, call wake() after the commit.
    ///
    /// @param options Set an option to any value to include its column.
    /// @throws Error as push().
    [[nodiscard]] InsertStatement insert_statement(const PushOptions& options = {}) const {
        return core_.insert_statement(options);
    }

private:
    [[nodiscard]] detail::PublisherCore::EncodeJob encoded(std::span<const T> jobs) const {
        return [this, jobs](std::size_t i) { return encode_(jobs[i]); };
    }

    using Destination = detail::PublisherCore::Destination;
    template <class Session>
    [[nodiscard]] static Destination destination(Session& session) {
        if constexpr (std::same_as<Session, Tx>)
            return {.tx = &detail::Access::state(session)};
        else if constexpr (std::derived_from<Session, ClientSession>)
            return {.client = &session};
        else
            return {.session = detail::SessionOf<std::remove_cvref_t<Session>>::of(session)};
    }
    std::vector<Id> push_each(
        const Destination& to, std::span<const NewJob<T>> jobs, const PushOptions& options) {
        std::vector<detail::PublisherCore::JobOptions> each;
        for (const auto& one : jobs) each.push_back({one.options, one.queue});
        const auto encode = [&](std::size_t i) { return encode_(jobs[i].job); };
        return core_.push(to, jobs.size(), encode, options, {}, each);
    }
    [[nodiscard]] PushResult unique_one(
        const Destination& to, const std::string& key, const T& job, const UniqueOptions& options) {
        return core_.push_unique(to, {&key, 1}, encoded({&job, 1}), options).front();
    }
    [[nodiscard]] std::vector<PushResult> unique_many(
        const Destination& to, const std::vector<UniqueJob<T>>& jobs,
        const UniqueOptions& options) {
        std::vector<std::string> keys;
        keys.reserve(jobs.size());
        for (const auto& one : jobs) keys.push_back(one.key);
        const auto encode = [&](std::size_t i) { return encode_(jobs[i].job); };
        return core_.push_unique(to, keys, encode, options);
    }

    detail::PublisherCore core_;
    detail::Encoder<T> encode_;
};

} // namespace rowq
