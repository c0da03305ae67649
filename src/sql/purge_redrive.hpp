// The statements of `rowq purge` and `rowq redrive`.
#pragma once

#include "sql/dialect.hpp"

namespace rowq::detail::sql {

// Statements that change many rows in small batches to keep locks short. `lock` and `change` run in
// one transaction per batch, either on a list of ids or once per id.
struct BulkStatements {
    Statement find;       // selects the first `limit` matching ids in order, without locks
    Statement find_after; // like `find`, but starts after Parameter::cursor_id
    // Locks the rows that still match and that no other session holds, and returns their ids.
    Statement lock;
    std::vector<Statement> change; // each must change as many rows as the one before
};

// The columns that tell the age of a done or dead job. The first that is not NULL counts.
[[nodiscard]] std::vector<Role> age_roles(const Table& table, Status state);

// Deletes done or dead jobs; with `one_queue`, only in the queue Parameter::queue; with `by_age`,
// only those that ended at or before Parameter::now.
[[nodiscard]] BulkStatements purge_statements(
    const Dialect& dialect, const Table& table, bool one_queue, Status state = Status::done,
    bool by_age = true);

// Requeues jobs that are in the dead state; with `one_queue`, only in the queue Parameter::queue.
// With `moves`, they go to the queue Parameter::destination.
[[nodiscard]] BulkStatements redrive_dead_statements(
    const Dialect& dialect, const Table& table, bool one_queue, bool moves);

// Requeues dead letters with attempt 1, due at Parameter::now. The first overload moves them from
// the queue Parameter::queue to Parameter::destination; the second moves them between tables.
[[nodiscard]] BulkStatements redrive_statements(const Dialect& dialect, const Table& table);
[[nodiscard]] BulkStatements redrive_statements(
    const Dialect& dialect, const Table& from, const Table& to, const Catalog& columns);

} // namespace rowq::detail::sql
