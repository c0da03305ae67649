// A configuration file may name tens of job tables. One dashboard serves them all, and no others.
#pragma once

#include "dashboard/lazy_admin.hpp"
#include "dashboard/redaction.hpp"
#include "dashboard/result_cache.hpp"

#include <rowq/broker.hpp>

#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace rowq::dashboard {

struct TablesToServe {
    std::string url;
    BrokerOptions broker;
    std::map<std::string, DescribeTable> by_name; // not empty
    std::string default_name; // if it is not served, the first table is the default
};

// Each table has its own cached results and cursors, so that none can reach another table.
struct ServedTable {
    ServedTable(
        Broker& broker, std::string table, DescribeTable describe,
        const RedactionOptions& redaction_options)
        : name(std::move(table)),
          admin(broker, std::move(describe)),
          redaction(redaction_options) {}

    const std::string name;
    LazyAdmin admin;
    Redaction redaction;
    ResultCache cache;
};

// The tables share one connection pool, and have no threads of their own. Thread safe.
class ServedTables {
public:
    // Does not connect. Throws for a malformed connection URL, and like Redaction.
    ServedTables(TablesToServe tables, const RedactionOptions& redaction);

    // Sorted, and never empty.
    [[nodiscard]] const std::vector<std::string>& names() const noexcept { return names_; }
    [[nodiscard]] bool has_several() const noexcept { return names_.size() > 1; }
    [[nodiscard]] bool contains(const std::string& name) const { return tables_.contains(name); }

    // Without a name, returns the default table. Throws ApiError for a table that is not served.
    [[nodiscard]] ServedTable& find(const std::optional<std::string>& name = {});

private:
    std::vector<std::string> names_;
    Broker broker_;
    std::map<std::string, ServedTable> tables_;
    std::string default_;
};

} // namespace rowq::dashboard
