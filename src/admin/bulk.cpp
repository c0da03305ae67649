// Purge and redrive in one pass: reads matching ids without locks, then locks and changes the rows
// in batches.
#include "admin/bulk.hpp"

#include "base/value_conversions.hpp"
#include "db/retrying.hpp"
#include "query/prepared.hpp"
#include "sql/dialect.hpp"
#include "sql/sql_builder.hpp"

#include <rowq/error.hpp>

#include <fmt/format.h>

#include <algorithm>
#include <span>
#include <utility>
#include <vector>

namespace rowq::detail::admin {

namespace {

constexpr std::int64_t found_at_once = 100'000;
constexpr std::size_t changed_at_once = 1'000;

std::vector<Id> read_ids(const db::Result& result) {
    std::vector<Id> ids;
    for (std::size_t i = 0; i < result.rows(); ++i) {
        if (auto id = as_id(result.at(i, 0))) ids.push_back(std::move(*id));
    }
    return ids;
}

sql::Catalog read_columns(db::Database& database, const Table& table) {
    const query::Prepared statement(sql::dialect_for(database.kind()).catalog_columns(table));
    const auto columns = query::ask(database, statement, {});
    if (columns.rows() == 0)
        throw Error(
            ErrorCode::schema,
            fmt::format("there is no table {} in {}", table.name(), database.name()))
            .at(table.name(), "");
    return sql::read_catalog(columns.values, columns.columns, {}, 0);
}

class Walk {
public:
    Walk(
        db::Database& database, sql::BulkStatements statements, query::Inputs inputs,
        const Progress& progress)
        : database_(database),
          find_(std::move(statements.find)),
          find_behind_(std::move(statements.find_behind)),
          lock_(std::move(statements.lock)),
          inputs_(std::move(inputs)),
          progress_(progress) {
        for (auto& statement : statements.change) change_.emplace_back(std::move(statement));
        std::vector<db::Query> all{find_.query(), lock_.query()};
        for (const auto& statement : change_) all.push_back(statement.query());
        database_.prepare(all); // reports schema mismatches even if no rows match
    }

    // Changes up to `limit` matching rows and returns their count.
    std::int64_t over_all(std::int64_t limit) {
        for (bool more = true; more && changed_ < limit;) {
            inputs_.limit = std::min(found_at_once, limit - changed_);
            const auto& find = inputs_.behind == nullptr ? find_ : find_behind_;
            const auto page = query::ask(database_, find, inputs_);
            const auto ids = read_ids(page);
            change_all(ids);
            more = !ids.empty() && static_cast<std::int64_t>(page.rows()) == inputs_.limit;
            if (more) last_.id = ids.back();
            inputs_.behind = &last_;
        }
        return changed_;
    }

    std::int64_t over(const std::set<std::string>& names) {
        std::vector<Id> ids;
        for (const auto& name : names) {
            ids.emplace_back(name);
            named_.insert(sql::lower(name));
        }
        change_all(ids);
        return changed_;
    }

private:
    void change_all(std::span<const Id> ids) {
        while (!ids.empty()) {
            const auto some = ids.first(std::min(changed_at_once, ids.size()));
            changed_ += db::retrying(database_, [&] { return change(some); });
            progress_(changed_);
            ids = ids.subspan(some.size());
        }
    }

    // Changes the listed rows that can be locked, in one transaction, and returns their count.
    std::int64_t change(std::span<const Id> ids) {
        std::int64_t changed = 0;
        database_.transact([&](db::Transaction& transaction) {
            std::vector<Id> free;
            for (const auto& locked : transaction.run(calls_for(ids, std::span(&lock_, 1)))) {
                for (auto& id : read_ids(locked)) {
                    // Accept only the requested ids: MySQL coerces '7b' to the integer 7.
                    if (named_.empty() || named_.contains(sql::lower(rowq::to_string(id))))
                        free.push_back(std::move(id));
                }
            }
            const auto calls = calls_for(free, change_);
            auto results = transaction.run(calls);
            db::check_moves(calls, results);
            static_cast<void>(transaction.finish({}));
            changed = 0;
            for (std::size_t i = change_.size(); i <= results.size(); i += change_.size())
                changed += results[i - 1].affected;
            return results;
        });
        return changed;
    }

    // Builds one call per statement, or one per statement and id if the dialect avoids id lists.
    std::vector<db::Call> calls_for(
        std::span<const Id> ids, std::span<const query::Prepared> statements) {
        std::vector<db::Call> calls;
        const auto add = [&] {
            for (const auto& statement : statements) {
                calls.push_back(statement.call(inputs_));
                calls.back().completes_move = &statement != statements.data();
            }
        };
        const auto& dialect = sql::dialect_for(database_.kind());
        if (dialect.bulk_words().rows == sql::Parameter::ids) {
            inputs_.ids = dialect.list_of(ids);
            if (!ids.empty()) add();
        } else {
            for (const auto& id : ids) inputs_.id = id, add();
        }
        return calls;
    }

    db::Database& database_;
    query::Prepared find_;
    query::Prepared find_behind_;
    query::Prepared lock_;
    std::vector<query::Prepared> change_;
    query::Inputs inputs_;
    query::Position last_;
    const Progress& progress_;
    std::set<std::string> named_; // the requested ids in lower case; empty: all rows
    std::int64_t changed_ = 0;
};

// Runs `work` and adds the table name to any Error that it throws.
template <class Work>
std::int64_t located(const Table& table, const Work& work) {
    try {
        return work();
    } catch (const Error& error) {
        throw error.at(table.name(), "");
    }
}

} // namespace

std::int64_t purge(
    db::Database& database, const Table& table, const Purge& purge, const Progress& progress) {
    return located(table, [&] {
        query::Inputs inputs;
        inputs.now = purge.finished_until;
        inputs.group = purge.queue.value_or("");
        auto statements = sql::dialect_for(database.kind()).purge(table, purge.queue.has_value());
        return Walk(database, std::move(statements), std::move(inputs), progress)
            .over_all(purge.limit);
    });
}

std::int64_t redrive(
    db::Database& database, const Table& table, const Redrive& redrive, Timestamp now,
    const Progress& progress) {
    return located(table, [&] {
        const auto& dialect = sql::dialect_for(database.kind());
        query::Inputs inputs;
        inputs.now = now;
        inputs.group = redrive.from;
        inputs.destination = redrive.to;
        sql::BulkStatements statements;
        if (table.has(Role::queue)) {
            statements = dialect.redrive(table);
        } else {
            const auto from = table.named(redrive.from);
            static_cast<void>(read_columns(database, from)); // throws if the table is missing
            statements = dialect.redrive(from, table, read_columns(database, table));
        }
        Walk walk(database, std::move(statements), std::move(inputs), progress);
        try {
            return redrive.ids.empty() ? walk.over_all(redrive.limit) : walk.over(redrive.ids);
        } catch (const Error& error) {
            if (error.cause() != ErrorCause::duplicate) throw;
            throw Error(
                error.code(),
                fmt::format(
                    "a job in {} has the same unique key as an existing row: change or delete one",
                    redrive.from),
                error.details());
        }
    });
}

} // namespace rowq::detail::admin
