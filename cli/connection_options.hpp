// Applies --on-connect and --password-command. Every command connects with these options.
#pragma once

#include "db/database.hpp"
#include "global_options.hpp"

namespace rowq {
class BrokerOptions;
}

namespace rowq::cli {

[[nodiscard]] detail::db::Options database_options(const GlobalOptions& globals);
[[nodiscard]] BrokerOptions broker_options(const GlobalOptions& globals);

} // namespace rowq::cli
