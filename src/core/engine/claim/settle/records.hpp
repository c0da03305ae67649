// Records: rows about a change of a job, which commit with that change if they can.
//
// Unlike an effect, a record must never keep a job from finishing. It is an optional write of its transaction,
// and one that the transaction has not written goes back to its writer. Without a writer, there are no records.
#pragma once

#include "core/model/lifecycle/transitions.hpp"
#include "core/storage/query/bind.hpp"
#include "core/storage/sql/table_sql.hpp"

#include <memory>
#include <span>
#include <vector>

namespace rowq::detail::claim {

class RecordWriter;

// A record on its way to the database. It belongs to one thread at a time.
class Record {
public:
    explicit Record(RecordWriter& writer) noexcept : writer_(&writer) {}
    virtual ~Record() = default;

    [[nodiscard]] RecordWriter& writer() const noexcept { return *writer_; }

    bool was_sent = false; // in the latest try of its transaction, and without an error

private:
    RecordWriter* writer_;
};
using Records = std::vector<std::shared_ptr<Record>>;

// Makes and stores the records of one job table. Thread safe.
class RecordWriter {
public:
    virtual ~RecordWriter() = default;

    // The records for an event that happens to unclaimed jobs. The transaction has locked their rows,
    // and not yet changed them.
    [[nodiscard]] virtual Records records_of(
        db::Transaction& in, const sql::TableSql& t, lifecycle::Event event,
        std::span<const Id> ids, const query::Inputs& inputs) = 0;
    [[nodiscard]] virtual std::vector<db::Call> inserts(
        std::span<const Record* const> records) const = 0;

    // While this is false, transactions leave the records out.
    [[nodiscard]] virtual bool is_writable() const noexcept = 0;
    virtual void write_failed(const Error& error) = 0;
    // Takes the contents of a record that no transaction has written.
    virtual void write_later(Record& record) = 0;
};

// The records of one try of a transaction. They may be of several tables.
class RecordWrites {
public:
    RecordWrites() = default;
    explicit RecordWrites(const std::shared_ptr<Record>& record) { add(record); }
    explicit RecordWrites(const Records& records) {
        for (const auto& record : records) add(record);
    }
    RecordWrites(const RecordWrites&) = delete;
    RecordWrites& operator=(const RecordWrites&) = delete;

    // Ignores null, and records whose table is known to be unwritable.
    void add(const std::shared_ptr<Record>& record);
    [[nodiscard]] bool empty() const noexcept { return records_.empty(); }

    // For a transaction that is repeated if they fail.
    [[nodiscard]] std::vector<db::Call> calls() const;
    // For db::Frame. Null if there are no records.
    [[nodiscard]] const db::OptionalWrites* optional();
    void failed(const Error& error) const;

private:
    Records records_;
    db::OptionalWrites optional_;
};

// Call after a commit. Passes the records that it has not written back to their writers.
void write_rest_later(const Records& records);

} // namespace rowq::detail::claim
