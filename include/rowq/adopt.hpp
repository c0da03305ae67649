// Describing a table that another program created takes knowledge of each column. rowq can guess
// most of it from the names, types and contents, as `rowq adopt` does.
#pragma once

#include <rowq/detail/api.hpp>

#include <map>
#include <string>
#include <vector>

namespace rowq {

class Broker;

/// A table description for a person to review. Both forms include the other members as comments.
struct TableProposal {
    std::string toml = {}; ///< a `[[table]]` entry, which parse_config() accepts
    std::string cpp = {};  ///< the same as a call of rowq::table()
    std::map<std::string, std::string> guesses = {}; ///< what to check, by TOML key
    std::vector<std::string> notes = {}; ///< problems, warnings and the effects of missing columns
    std::vector<std::string> indexes = {}; ///< the DDL of the indexes that claims need, if missing
};

/// Proposes a description of an existing table. Only reads, and samples a bounded number of rows.
/// Thread safe.
///
/// @param broker Provides the connection. It need not be started, and must not have stopped.
/// @param table "table" or "schema.table".
/// @throws Error `schema` if the table does not exist or no column can serve as its id; `connect` or
///   `database` if the database fails or refuses.
[[nodiscard]] ROWQ_API TableProposal propose_table(Broker& broker, const std::string& table);

} // namespace rowq
