// Helpers for testing programs that use rowq: a temporary database, and a broker with an adjustable
// clock that records handler calls.
#pragma once

#include <rowq/broker.hpp>
#include <rowq/codec.hpp>
#include <rowq/delivery.hpp>
#include <rowq/detail/api.hpp>
#include <rowq/detail/columns.hpp>
#include <rowq/table.hpp>
#include <rowq/tx.hpp>

#include <chrono>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace rowq {

/// A temporary database that the destructor deletes. Destroy its brokers first. Thread safe.
class ROWQ_API TestDatabase {
public:
    /// Creates a SQLite file in a new temporary directory.
    TestDatabase();
    /// Creates a schema (PostgreSQL) or database (MySQL, MariaDB) on a server.
    ///
    /// Its name starts with `rowq_test_`, which identifies leftovers from killed tests. On
    /// PostgreSQL it is the only schema on the search path, so qualify objects in `public`.
    ///
    /// @param url A connection URL whose user has the privilege to create it. A `sqlite:` URL
    ///   behaves like the default constructor.
    /// @throws Error `connect`, `missing_driver` or `database`.
    explicit TestDatabase(std::string_view url);
    /// Deletes the database and everything in it.
    ~TestDatabase();
    /// Transfers ownership of the database.
    TestDatabase(TestDatabase&&) noexcept;
    /// Deletes this database, then takes over the other.
    TestDatabase& operator=(TestDatabase&&) noexcept;

    /// Returns the connection URL, for a Broker or your own migration tool.
    [[nodiscard]] const std::string& url() const noexcept;

    /// Runs and commits one statement. See Tx::run() for parameters, results and errors.
    template <class... Values>
    Rows run(std::string_view sql, const Values&... values) {
        return detail::Access::make<Rows>(
            run_with(std::string(sql), detail::parameters(values...)));
    }

private:
    [[nodiscard]] detail::StatementResult run_with(std::string sql, std::vector<Value> parameters);

    struct State;
    std::unique_ptr<State> state_;
};

/// A recorded handler call for one job. A batch produces one record per job.
struct HandlerCall {
    std::string subscription; ///< the queue name, or the table name if there is none
    std::string table;        ///< as written in the table description
    Id id;                    ///< the job's id
    int attempt = 0;          ///< see Delivery::attempt()
    std::string headers;      ///< as JSON text
    Value payload;            ///< payload mode: the stored value, before decoding
    /// Row mode: the values of the bound columns, in description order.
    std::vector<Value> columns;
    std::optional<Outcome> outcome; ///< empty if the job is still unsettled or was released
    std::string error;              ///< the handler's exception or the decode error, if any

    /// Decodes the payload with DefaultCodec<T>. A view is valid as long as this HandlerCall.
    /// @throws std::exception if decoding fails.
    template <class T>
    [[nodiscard]] T payload_as() const {
        return DefaultCodec<T>{}.decode(detail::payload_bytes(payload));
    }
    /// Decodes the recorded columns into a Row. Row mode only.
    template <class Row, class... Members>
    [[nodiscard]] Row row(const Table<Row, Members...>& description) const {
        auto values = columns;
        return detail::read_row<Row>(detail::Access::members(description), values);
    }
};

/// A Broker that lets a test inspect handler calls, advance time and wait for jobs to finish.
class ROWQ_API TestBroker : public Broker {
public:
    /// Creates a broker on `database`, which must outlive it.
    /// @param options Its clock is offset by advance(). Its observer still receives every event.
    /// @throws Error `invalid_config` if the options use `database_clock`.
    explicit TestBroker(const TestDatabase& database, BrokerOptions options = {});

    /// Moves the broker's clock forward so that scheduled jobs become due. Active leases may expire.
    void advance(std::chrono::microseconds by);

    /// As Broker::start().
    void start();

    /// Starts the broker if necessary, then waits until no job is due or in flight and all outcomes
    /// are committed. Covers jobs written by anyone before the call, and jobs that handlers push.
    /// @throws std::runtime_error after `limit`, naming the handlers that are still running.
    /// @throws Error as start().
    void wait_until_quiet(std::chrono::milliseconds limit = std::chrono::seconds(10));

    /// Returns all handler calls so far, in order.
    [[nodiscard]] std::vector<HandlerCall> calls() const;
    /// Returns the calls of one subscription.
    /// @param subscription The queue name, or the table name if there is no queue column.
    [[nodiscard]] std::vector<HandlerCall> calls(std::string_view subscription) const;

private:
    class OffsetClock;
    class Recorder;
    TestBroker(
        const TestDatabase& database, BrokerOptions options, std::shared_ptr<OffsetClock> clock,
        std::shared_ptr<Recorder> recorder);

    std::shared_ptr<OffsetClock> clock_;
    std::shared_ptr<Recorder> recorder_;
};

} // namespace rowq
