// Purge and redrive in one pass: reads matching ids without locks, then locks and changes the rows
// in batches.
#include "admin/purge_redrive.hpp"

#include "admin/checked_table.hpp"
#include "base/value_conversions.hpp"
#include "db/conflict_retry.hpp"
#include "query/bind.hpp"
#include "sql/dialect.hpp"
#include "sql/purge_redrive.hpp"
#include "sql/text.hpp"

#include <rowq/error.hpp>

#include <fmt/format.h>

#include <algorithm>
#include <span>
#include <utility>
#include <vector>

namespace rowq::detail::admin {

namespace {

constexpr std::int64_t ids_per_page = 100'000;
constexpr std::size_t rows_per_transaction = 1'000;

std::vector<Id> read_ids(const sql::Statement& statement, const db::Result& result) {
    std::vector<Id> ids;
    for (std::size_t i = 0; i < result.rows(); ++i) {
        if (auto id = query::decode_id(statement, result.at(i, 0))) ids.push_back(std::move(*id));
    }
    return ids;
}

class BulkChange {
public:
    BulkChange(
        db::Database& database, sql::BulkStatements statements, query::Inputs inputs,
        const Progress& progress)
        : database_(database),
          statements_(std::move(statements)),
          inputs_(std::move(inputs)),
          progress_(progress) {
        std::vector<db::Query> all{statements_.find.query(), statements_.lock.query()};
        for (const auto& statement : statements_.change) all.push_back(statement.query());
        database_.prepare(all); // reports schema mismatches even if no rows match
    }

    // Changes up to `limit` matching rows and returns their count.
    std::int64_t apply_to_all(std::int64_t limit) {
        for (bool more = true; more && changed_ < limit;) {
            inputs_.limit = std::min(ids_per_page, limit - changed_);
            const auto& find =
                inputs_.cursor == nullptr ? statements_.find : statements_.find_after;
            const auto page = query::fetch(database_, find, inputs_);
            const auto ids = read_ids(find, page);
            change_all(ids);
            more = !ids.empty() && static_cast<std::int64_t>(page.rows()) == inputs_.limit;
            if (more) last_.id = ids.back();
            inputs_.cursor = &last_;
        }
        return changed_;
    }

    std::int64_t apply_to(const std::set<std::string>& names) {
        std::vector<Id> ids;
        for (const auto& name : names) {
            ids.emplace_back(name);
            requested_.insert(sql::lower(name));
        }
        change_all(ids);
        return changed_;
    }

private:
    void change_all(std::span<const Id> ids) {
        while (!ids.empty()) {
            const auto batch = ids.first(std::min(rows_per_transaction, ids.size()));
            changed_ += db::retry_on_conflict(database_, [&] { return change(batch); });
            progress_(changed_);
            ids = ids.subspan(batch.size());
        }
    }

    // Changes the listed rows that can be locked, in one transaction, and returns their count.
    std::int64_t change(std::span<const Id> ids) {
        std::int64_t changed = 0;
        database_.transact([&](db::Transaction& transaction) {
            std::vector<Id> locked_ids;
            for (const auto& locked :
                 transaction.run(calls_for(ids, std::span(&statements_.lock, 1)))) {
                for (auto& id : read_ids(statements_.lock, locked)) {
                    // Accept only the requested ids: MySQL coerces '7b' to the integer 7.
                    if (requested_.empty() || requested_.contains(sql::lower(rowq::to_string(id))))
                        locked_ids.push_back(std::move(id));
                }
            }
            const auto calls = calls_for(locked_ids, statements_.change);
            auto results = transaction.run(calls);
            db::check_moves(calls, results);
            static_cast<void>(transaction.finish({}));
            changed = 0;
            for (std::size_t i = statements_.change.size(); i <= results.size();
                 i += statements_.change.size())
                changed += results[i - 1].affected;
            return results;
        });
        return changed;
    }

    // Builds one call per statement, or one per statement and id if the dialect avoids id lists.
    std::vector<db::Call> calls_for(
        std::span<const Id> ids, std::span<const sql::Statement> statements) {
        std::vector<db::Call> calls;
        const auto add = [&] {
            for (const auto& statement : statements) {
                calls.push_back(query::bind(statement, inputs_));
                calls.back().completes_move = &statement != statements.data();
            }
        };
        const auto& dialect = sql::dialect_for(database_.kind());
        if (dialect.bulk_syntax().rows == sql::Parameter::ids) {
            inputs_.ids = dialect.list_of(ids);
            if (!ids.empty()) add();
        } else {
            for (const auto& id : ids) {
                inputs_.id = id;
                add();
            }
        }
        return calls;
    }

    db::Database& database_;
    const sql::BulkStatements statements_;
    query::Inputs inputs_;
    query::Position last_;
    const Progress& progress_;
    std::set<std::string> requested_; // the requested ids in lower case; empty: all rows
    std::int64_t changed_ = 0;
};

} // namespace

std::int64_t purge(
    db::Database& database, const Table& table, const Purge& purge, const Progress& progress) try {
    const query::Inputs inputs{
        .queue = purge.queue.value_or(""), .now = purge.finished_until.value_or(Timestamp{})};
    auto statements = sql::purge_statements(
        sql::dialect_for(database.kind()), table, purge.queue.has_value(), purge.state,
        purge.finished_until.has_value());
    return BulkChange(database, std::move(statements), inputs, progress).apply_to_all(purge.limit);
} catch (const Error& error) {
    throw error.at(table.name(), "");
}

std::int64_t redrive(
    db::Database& database, const Table& table, const Redrive& redrive, Timestamp now,
    const Progress& progress) try {
    const auto& dialect = sql::dialect_for(database.kind());
    auto statements = [&] {
        if (redrive.from.empty())
            return sql::redrive_dead_statements(
                dialect, table, redrive.queue.has_value(), !redrive.to.empty());
        if (table.has(Role::queue)) return sql::redrive_statements(dialect, table);
        const auto from = table.named(redrive.from);
        require_table(database, from);
        return sql::redrive_statements(dialect, from, table, require_table(database, table));
    }();
    const query::Inputs inputs{
        .queue = redrive.queue.value_or(redrive.from), .now = now, .destination = redrive.to};
    BulkChange bulk(database, std::move(statements), inputs, progress);
    return redrive.ids.empty() ? bulk.apply_to_all(redrive.limit) : bulk.apply_to(redrive.ids);
} catch (const Error& error) {
    if (error.cause() != ErrorCause::duplicate) throw error.at(table.name(), "");
    const auto text = fmt::format(
        "a job in {} has the same unique key as an existing row: change or delete one",
        redrive.from.empty() ? table.name() : redrive.from);
    throw Error(error.code(), text, error.details()).at(table.name(), "");
}

} // namespace rowq::detail::admin
