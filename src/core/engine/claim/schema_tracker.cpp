#include "core/engine/claim/schema_tracker.hpp"

#include "core/storage/sql/claims/key_plans.hpp"
#include "core/storage/sql/schema/recommended_indexes.hpp"

#include <optional>
#include <utility>

namespace rowq::detail::claim {

namespace {

constexpr std::chrono::seconds catalog_poll_interval{5};

// A failure is not reported here: the statement that runs next reports the underlying problem.
std::optional<db::Result> try_read_catalog(const Queue& queue, const sql::Statement& statement) {
    try {
        return query::fetch(queue.database, statement, {});
    } catch (const Error&) {
        return std::nullopt;
    }
}

} // namespace

SchemaTracker::SchemaTracker(const Queue& queue, sql::Catalog catalog, std::string dead_letter)
    : dead_letter_(std::move(dead_letter)), catalog_(std::move(catalog)) {
    schedule_index_poll(queue);
}

void SchemaTracker::refresh_indexes(const Queue& queue) {
    if (!queue.dialect.index_features().hints) return;
    const std::lock_guard lock(mutex_);
    if (const auto rows = try_read_catalog(queue, queue.dialect.catalog_indexes(queue.table))) {
        auto indexes = sql::read_catalog({}, 0, rows->values, rows->columns, &queue.table).indexes;
        if (indexes != catalog_.indexes) {
            catalog_.indexes = std::move(indexes);
            regenerate(queue);
        }
    }
    schedule_index_poll(queue);
}

void SchemaTracker::poll_missing_indexes(const Queue& queue) {
    auto due = next_index_poll_.load();
    if (due == Time::max()) return;
    const auto now = queue.timeline.now();
    if (now >= due && next_index_poll_.compare_exchange_strong(due, now + catalog_poll_interval))
        refresh_indexes(queue);
}

void SchemaTracker::refresh_columns(const Queue& queue) {
    if (dead_letter_.empty() || queue.table.moves_dead_letters_to_queue()) return;
    const std::lock_guard lock(mutex_);
    if (queue.timeline.now() < next_column_read_) return;
    const auto rows = try_read_catalog(queue, queue.dialect.catalog_columns(queue.table));
    if (!rows) {
        // Pause catalog reads, so that in an outage each dead letter does not wait for a timeout.
        next_column_read_ = queue.timeline.now() + catalog_poll_interval;
        return;
    }
    auto current = sql::read_catalog(rows->values, rows->columns, {}, 0);
    for (const auto& required : queue.table.columns()) {
        if (current.find(required.name) == nullptr) return;
    }
    // Ignore nullability changes: they would need a different set of claim statements than at
    // start.
    for (auto& column : current.columns) {
        if (const auto* known = catalog_.find(column.name)) column.nullable = known->nullable;
    }
    if (current.columns == catalog_.columns) return;
    catalog_.columns = std::move(current.columns);
    regenerate(queue);
}

void SchemaTracker::regenerate(const Queue& queue) const {
    sql::replace_texts(queue.plan, queue.dialect.plan(queue.table, catalog_, dead_letter_));
    const auto by_key = sql::key_plans(queue.dialect, queue.table, catalog_, dead_letter_);
    if (by_key) sql::replace_texts(queue.key_plans.value(), *by_key);
    if (!queue.key_survey) return;
    if (const auto survey = sql::key_survey_plan(queue.dialect, queue.table, catalog_))
        sql::replace_texts(sql::list_statements(*queue.key_survey), sql::list_statements(*survey));
}

void SchemaTracker::schedule_index_poll(const Queue& queue) {
    const bool missing = queue.dialect.index_features().hints &&
                         !sql::index_advice(queue.dialect, queue.table, catalog_).empty();
    next_index_poll_ = missing ? queue.timeline.now() + catalog_poll_interval : Time::max();
}

} // namespace rowq::detail::claim
