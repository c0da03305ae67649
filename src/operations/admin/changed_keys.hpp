// A worker does not look at a key that waits, so an operator's action must tell it which keys it has changed.
#pragma once

#include "features/control/schema.hpp"
#include "operations/admin/job_tables.hpp"

#include <optional>
#include <span>

namespace rowq::detail::admin {

// Does nothing for a table without partition keys. Not thread safe.
class ChangedKeys {
public:
    // `tables` must outlive this object. An action that `deletes` names no key, because it must leave none stored.
    ChangedKeys(const JobTables& tables, bool deletes) : tables_(tables), deletes_(deletes) {}

    // Call before these jobs of `t` change, because a cancel may delete them.
    void note(const sql::TableSql& t, std::span<const Id> ids);
    // Call after the commit.
    void announce();

private:
    [[nodiscard]] bool has_strict_order() const;

    const JobTables& tables_;
    const Target& target_ = tables_.target();
    const bool deletes_;
    std::vector<std::string> keys_;
    control::Schema schema_{target_.database, target_.table.name()};
    std::optional<bool> has_control_tables_;
};

} // namespace rowq::detail::admin
