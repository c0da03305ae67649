// A configuration file may name tens of job tables. One dashboard serves them all, and no others.
#pragma once

#include "dashboard/lazy_admin.hpp"
#include "dashboard/redaction.hpp"
#include "dashboard/result_cache.hpp"
#include "global_options.hpp"

#include <rowq/broker.hpp>

#include <map>
#include <optional>
#include <string>
#include <vector>

namespace rowq::cli::dashboard {

// Each table has its own cached results and cursors, so that none can reach another table.
struct ServedTable {
    ServedTable(
        Broker& broker, const GlobalOptions& globals, const RedactionOptions& redaction_options)
        : name(globals.table), admin(broker, globals), redaction(redaction_options) {}

    const std::string name;
    LazyAdmin admin;
    Redaction redaction;
    ResultCache cache;
};

// The tables share one connection pool, and have no threads of their own. Thread safe.
class ServedTables {
public:
    // Serves the tables that --config names, or only that of --table. Does not connect. Throws for
    // a malformed connection URL, and like Redaction.
    ServedTables(const GlobalOptions& globals, const RedactionOptions& redaction);

    // Sorted, and never empty.
    [[nodiscard]] const std::vector<std::string>& names() const noexcept { return names_; }
    [[nodiscard]] bool has_several() const noexcept { return names_.size() > 1; }
    [[nodiscard]] bool contains(const std::string& name) const { return tables_.contains(name); }

    // Without a name, returns the default table. Throws ApiError for a table that is not served.
    [[nodiscard]] ServedTable& find(const std::optional<std::string>& name = {});

private:
    const std::vector<std::string> names_;
    Broker broker_;
    std::map<std::string, ServedTable> tables_;
    std::string default_;
};

} // namespace rowq::cli::dashboard
