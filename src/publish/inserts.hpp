// Many rows of one call in few statements.
#pragma once

#include "query/prepared.hpp"
#include "sql/dialect.hpp"
#include "table/description.hpp"

#include <cstddef>
#include <map>
#include <mutex>
#include <tuple>
#include <vector>

namespace rowq::detail {

// The inserts of one table by what they write and how many rows, each made when it is first needed. Safe to use from any thread.
class Inserts {
public:
    explicit Inserts(const Table& table) : table_(table) {}

    [[nodiscard]] const query::Prepared& get(
        const sql::Dialect& dialect, const sql::InsertShape& shape, std::size_t rows);

private:
    const Table& table_;
    std::mutex mutex_;
    std::map<std::tuple<bool, bool, bool, bool, std::size_t>, query::Prepared> inserts_;
};

// Those of one call.
class JoinedInserts {
public:
    // The rows of one message, which is one insert where it is full: MySQL and MariaDB copy what is left of a message for each of its statements.
    static constexpr std::size_t max_rows = 1'000;

    JoinedInserts(Inserts& inserts, const sql::Dialect& dialect, const sql::InsertShape& shape);

    [[nodiscard]] const query::Prepared& one() const noexcept { return one_; }
    // How many of so many rows the next insert takes: a thousand, a hundred, ten or one, so that few texts serve all.
    [[nodiscard]] std::size_t next(std::size_t rows) const noexcept;
    // rows: calls of one().
    [[nodiscard]] std::vector<db::Call> join(std::vector<db::Call> rows) const;

    [[nodiscard]] std::size_t rows_of(const db::Call& insert) const noexcept;
    // The id that the row was written with; null where the database makes them.
    [[nodiscard]] const Value* given_id(const db::Call& insert, std::size_t row) const;

private:
    Inserts& inserts_;
    const sql::Dialect& dialect_;
    sql::InsertShape shape_;
    const query::Prepared& one_;
    std::vector<std::size_t> own_; // which of one()'s parameters each row has for itself
};

} // namespace rowq::detail
