// The options that all commands share, and the error for an invalid command line.
#pragma once

#include <rowq/any_table.hpp>

#include <map>
#include <memory>
#include <optional>
#include <stdexcept>
#include <string>
#include <vector>

namespace rowq::cli {

struct Config;

struct GlobalOptions {
    std::string db = "sqlite:rowq.db";
    std::string table = "rowq_jobs";
    bool table_given = false;
    std::string config;
    std::vector<std::string> on_connect;
    std::optional<std::string> password_command;
    std::optional<std::string> secret_env; // of `rowq work`; see secret_variables()
    bool json = false;
    bool quiet = false;
    bool verbose = false;
    mutable std::shared_ptr<const Config> loaded_config; // see load_config()
    // The results of describe(), which copies of this object share.
    using Descriptions = std::map<std::string, AnyTable>;
    std::shared_ptr<Descriptions> described_tables = std::make_shared<Descriptions>();
};

// An invalid command line. The CLI exits with code 2.
class UsageError : public std::runtime_error {
public:
    using std::runtime_error::runtime_error;
};

} // namespace rowq::cli
