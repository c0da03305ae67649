// The options that all commands share, and the error for an invalid command line.
#pragma once

#include <rowq/any_table.hpp>
#include <rowq/config.hpp>

#include <map>
#include <memory>
#include <optional>
#include <stdexcept>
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

// An invalid command line. The CLI exits with code 2.
class UsageError : public std::runtime_error {
public:
    using std::runtime_error::runtime_error;
};

// Calls one of the library's parsers, and turns its error into a UsageError that names the option.
template <class T>
[[nodiscard]] T parse_option(
    std::string_view option, T (*parse)(std::string_view), std::string_view text) try {
    return parse(text);
} catch (const Error& error) {
    throw UsageError(std::string(option) + ": " + error.what());
}

} // namespace rowq::cli
