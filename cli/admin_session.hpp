// Opens the rowq::Admin that the command line selects.
#pragma once

#include "global_options.hpp"

#include <rowq/admin.hpp>
#include <rowq/broker.hpp>

namespace rowq::cli {

// An Admin for --db and --table, with the broker that it needs. Throws like describe().
struct AdminSession {
    explicit AdminSession(const GlobalOptions& globals);

    Broker broker;
    Admin admin;
};

} // namespace rowq::cli
