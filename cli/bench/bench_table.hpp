// Throwaway job tables for measuring a database that is in use, as `rowq bench` does.
#pragma once

#include <rowq/any_table.hpp>
#include <rowq/broker.hpp>
#include <rowq/table_options.hpp>

#include <memory>
#include <string>
#include <string_view>
#include <vector>

namespace rowq::cli {

// An empty table with the layout of `rowq init`, which exists until it is dropped.
//
// Its name is `rowq_bench_`, the time in UTC and a random number. It is not registered, and its
// lock keys match no other table's. Turn BrokerOptions::use_control_tables() off in the brokers that
// use it, so that they write nothing to the control tables.
//
// On SQLite, the table is in a new database, in a directory of that name beside the given file.
// That file is never opened, because measuring it would block its writers and make it grow.
//
// Destroy the brokers that use the table first. The object itself keeps no connection open.
// Not thread safe.
class BenchTable {
public:
    // Creates the table in the connection's default schema.
    //
    // Throws Error `connect` or `database`, with the cause `permission_denied` if the user may
    //   not create or may not drop a table; `invalid_config` for an in-memory database, or if
    //   PostgreSQL would publish the table to logical replicas without `allow_replication`.
    BenchTable(
        std::string_view url, ClaimStrategy claim, const BrokerOptions& options,
        bool allow_replication);
    // Calls drop(), unless that was called before, and ignores its errors.
    ~BenchTable();
    BenchTable(const BenchTable&) = delete;
    BenchTable& operator=(const BenchTable&) = delete;

    // Returns the connection URL for brokers that use the table. It differs only on SQLite.
    [[nodiscard]] const std::string& url() const noexcept;
    // Returns the table's description, in payload mode and with a queue column.
    [[nodiscard]] const AnyTable& table() const noexcept;

    // Drops the table on a new connection, and starts new attempts for 15 s during an outage.
    // The last one can add the connection and statement timeouts to that.
    // Throws Error `database` if that fails. The message says how to remove the table.
    void drop();

private:
    struct State;
    std::unique_ptr<State> state_;
};

// A table that a BenchTable created. Its process may still be using it, or may have been killed.
struct FoundBenchTable {
    // The table's name, which includes its creation time.
    std::string name;
    // A part of a sentence that says how to remove it, such as "run DROP TABLE ..".
    std::string removal;
};

// Lists the bench tables of all processes, oldest first. Changes nothing. Thread safe.
// Throws Error as BenchTable's constructor.
[[nodiscard]] std::vector<FoundBenchTable> find_bench_tables(
    std::string_view url, const BrokerOptions& options = {});

} // namespace rowq::cli
