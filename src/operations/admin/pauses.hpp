// Sets, ends and lists the pauses of a table. Those of whole queues without an end are rows of rowq_pauses, which
// workers of every version obey. All others are rules.
#pragma once

#include "features/control/shared_state.hpp"
#include "operations/admin/source.hpp"

namespace rowq::detail::admin {

// These implement the methods of rowq::Admin with the same names. They do not touch the job table, so they work
// while a migration has it locked.
bool pause(
    db::Database& database, const TableSpec& table, const std::optional<std::string>& queue,
    const PauseOptions& options);
bool resume(
    db::Database& database, const TableSpec& table, const std::optional<std::string>& queue,
    const std::optional<std::string>& partition_key);
[[nodiscard]] std::vector<Pause> read_pauses(db::Database& database, const TableSpec& table);

// The pauses among the rules of a key, or with "" those of whole queues. Empty before migration 2.
[[nodiscard]] std::vector<Pause> pauses_of_key(
    const control::SharedState& shared, const std::string& key);
// Those of all keys. Empty without control tables.
[[nodiscard]] std::vector<Pause> read_key_pauses(db::Database& database, const TableSpec& table);

// The pause among these that ends last, or null if none covers the queue. Does not look at their keys.
[[nodiscard]] const Pause* longest_pause(std::span<const Pause> pauses, std::string_view queue);

// Throws `schema` with a hint unless the control tables can store rules. See SharedState::require().
void require_rules(control::SharedState& shared, std::string_view feature);

// Throws `invalid_config` unless the control tables can name the queue.
void check_queue_name(const TableSpec& table, const std::optional<std::string>& queue);

} // namespace rowq::detail::admin
