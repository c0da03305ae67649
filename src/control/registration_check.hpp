// The startup check that compares subscriptions with the registrations of their tables.
#pragma once

#include "db/database.hpp"
#include "preflight/findings.hpp"
#include "table/description.hpp"

#include <rowq/control.hpp>

#include <map>

namespace rowq::detail::control {

// Reads each table's registration once, so use a new object for each attempt to start.
class RegistrationCheck {
public:
    explicit RegistrationCheck(db::Database& database) noexcept : database_(database) {}

    // Returns an error for a conflict. Each warning is returned once per table.
    [[nodiscard]] preflight::Findings check(const Table& table);

private:
    struct Known {
        std::optional<Registration> registration;
        bool warned_of_fifo = false;
    };

    db::Database& database_;
    std::map<std::string, Known> tables_;
};

} // namespace rowq::detail::control
