// The options that all commands share, and the error for an invalid command line.
#pragma once

#include "handlers/usage_error.hpp"

#include <rowq/any_table.hpp>
#include <rowq/config.hpp>

#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

namespace rowq::cli {

struct GlobalOptions {
    std::string db = "sqlite:rowq.db";
    std::string table = "rowq_jobs";
    bool db_given = false; // by --db or ROWQ_DB
    bool table_given = false;
    std::string config;
    OptionValues connection;                // overrides the configuration file
    LogFormat log_format = LogFormat::text; // of `rowq work`
    bool json = false;
    bool quiet = false;
    bool verbose = false;
    mutable std::shared_ptr<const Config> loaded_config; // see load_config()
    // The results of describe(), which copies of this object share.
    using Descriptions = std::map<std::string, AnyTable>;
    std::shared_ptr<Descriptions> described_tables = std::make_shared<Descriptions>();
};

using handlers::parse_option;
using handlers::UsageError;

} // namespace rowq::cli
