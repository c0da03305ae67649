// A wrong description of another program's table runs jobs early or twice, or deletes them. So
// propose_table() asks about what the table does not show, and preview_table() shows the effect of
// a description before a worker uses it.
#pragma once

#include <rowq/any_table.hpp>
#include <rowq/custom_sql.hpp>
#include <rowq/detail/api.hpp>

#include <chrono>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

namespace rowq {

class Broker;

/// The subscription that preview_table() assumes.
struct PreviewOptions {
    std::optional<std::string> queue = {}; ///< default: all queues
    std::vector<std::string> kinds = {};   ///< the only kinds that it takes; default: all
    std::string dead_letter = {};          ///< see Subscription::dead_letter()
    std::optional<std::chrono::milliseconds> lease = {}; ///< default: that of the description
    CustomSql sql = {}; ///< its `where` and settlements apply; its `claim` is not run
};

/// What a worker would do with a table's rows. Each row is judged by its own columns, so a job in
/// `now` may still have to wait for a lock, its FIFO group, a limit or a pause.
struct TablePreview {
    /// Rows with the same prospect.
    struct Rows {
        std::int64_t count = 0; ///< among the rows that were read
        /// Up to three rows, as the first 60 characters of their main columns by name. Omits NULL.
        std::vector<std::map<std::string, std::string>> samples = {};
    };
    Rows now = {};          ///< due
    Rows later = {};        ///< scheduled, retrying or leased
    Rows never = {};        ///< finished, or left out by their status, queue, kind or a `where`
    bool complete = true;   ///< false if only the 10,000 rows at each end, by id, were read
    std::string ack = {};   ///< the SQL of an ack, with placeholders such as `{now}`
    std::string retry = {}; ///< the same for a failure; empty if it writes nothing
    std::string dead = {};  ///< the same for the last failure; empty if jobs cannot become dead
};

/// Shows what a subscription would do, by the conditions of its claims and the database's clock.
/// Only reads, takes no row locks, and reads about 20,000 rows at most. Thread safe.
///
/// @param broker Provides the connection. It need not be started, and must not have stopped.
/// @throws Error `schema` or `invalid_config` if the description does not fit the table; `connect`
///   or `database` if the database fails or refuses.
[[nodiscard]] ROWQ_API TablePreview
preview_table(Broker& broker, const AnyTable& table, const PreviewOptions& options = {});

/// Returns lines for a person to read, without a final line break.
[[nodiscard]] ROWQ_API std::string to_string(const TablePreview& preview);

/// Something that decides whether jobs run, and that the table does not show.
struct OpenQuestion {
    std::string subject = {};  ///< a column's name, or a topic such as "ack" or "data"
    std::string text = {};     ///< what to decide
    std::string evidence = {}; ///< what the table does show
    /// TOML lines to choose from, of which none may apply. Their order is no recommendation.
    /// `?` stands for a value to fill in.
    std::vector<std::string> answers = {};
};

/// A table description for a person to review. Both forms include the other members. While they
/// have open questions, parse_config() rejects `toml`, and `cpp` does not compile.
struct TableProposal {
    std::string toml = {};                    ///< a `[[table]]` entry
    std::string cpp = {};                     ///< the same as a call of rowq::table()
    std::vector<OpenQuestion> questions = {}; ///< what a person must decide
    std::vector<std::string> notes = {}; ///< problems, warnings and the effects of missing columns
    std::vector<std::string> indexes = {}; ///< the DDL of the indexes that claims need, if missing
    /// Empty if a question offers answers or a note has a problem. `indexes` is then empty too.
    std::optional<TablePreview> preview = {};
};

/// Proposes a description of an existing table from its types, defaults, constraints, indexes and
/// rows. Only reads, and samples a bounded number of rows. Thread safe.
///
/// @param broker Provides the connection. It need not be started, and must not have stopped.
/// @param table "table" or "schema.table".
/// @throws Error `schema` if the table does not exist, is a view, or has no column that can serve as
///   its id; `connect` or `database` if the database fails or refuses.
[[nodiscard]] ROWQ_API TableProposal propose_table(Broker& broker, const std::string& table);

} // namespace rowq
