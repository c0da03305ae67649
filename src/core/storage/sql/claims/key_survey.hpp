// The statements by which a subscription learns which partition keys wait, and which have got new jobs.
#pragma once

#include "core/storage/sql/table_sql.hpp"

#include <optional>
#include <span>
#include <string>

namespace rowq::detail::sql {

// What keeps the next job of a key from starting, as far as its rows show.
enum class KeyState : std::uint8_t {
    free,    // nothing: a claim may succeed
    busy,    // it is due, but leased or not for this subscription
    delayed, // it is not due yet
    dead,    // a dead job blocks the FIFO group
};

enum class KeyType : std::uint8_t { text, integer, uuid };

// Empty if the column is missing, or its values fit into no list.
[[nodiscard]] std::optional<KeyType> key_type_of(const Dialect& dialect, const CatalogColumn* key);
// The key with this text, as a list needs it. Empty if no row can have it.
[[nodiscard]] std::optional<Id> key_named(KeyType type, const std::string& name);

// None of the statements takes a lock.
struct KeySurveyPlan {
    // Each row has a key, its KeyState or NULL if it has no job, when a delayed key is due, and a size. The pages
    // are in index order, and their sizes add up to `limit`, except on the last one.
    Statement first_page;
    Statement next_page;   // starts after Parameter::key
    Statement listed_keys; // those in Parameter::ids, from list_of_keys()

    // Each row has an id and, if the job is in the subscription's queue, its key.
    Statement jobs_in_range; // the first `limit` above Parameter::cursor_id, up to Parameter::id
    Statement listed_jobs;   // those in Parameter::ids
    Statement recent_id;     // the id that has `limit` rows above it
    std::optional<Statement>
        cached_ids; // has a row if sessions draw ids in advance, and so in no common order

    KeyType key_type;
};

[[nodiscard]] std::optional<KeyState> read_key_state(const Value& value);

// Empty unless `table` is ordered by key, or has partition keys and no order. The keys must fit into a list.
// With `has_all_times`, a key in strict order has the due time of its first job in any state.
[[nodiscard]] std::optional<KeySurveyPlan> key_survey_plan(
    const Dialect& dialect, const TableSpec& table, const Catalog& catalog,
    bool has_all_times = false);

// Without this index, each key of a survey would cost a scan of the table.
[[nodiscard]] bool has_key_index(
    const Dialect& dialect, const TableSpec& table, const Catalog& catalog);

[[nodiscard]] std::vector<NamedStatement> list_statements(const KeySurveyPlan& plan);

// A SELECT with one row for each key in Parameter::ids. `role` is that of the keys' column, whose type they get.
[[nodiscard]] Sql select_listed_keys(const TableSql& t, Role role, std::string_view alias);
// The parameter for that, for at least one key.
[[nodiscard]] std::string list_of_keys(const Dialect& dialect, std::span<const Id> keys);

} // namespace rowq::detail::sql
