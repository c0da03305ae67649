// Operators tune workers and retries more often than developers change handlers. So these options can
// live in a TOML file, which `rowq work` runs and which a program applies to its own handlers.
// docs/reference/configuration.md describes each key.
#pragma once

#include <rowq/broker.hpp>
#include <rowq/detail/api.hpp>
#include <rowq/internal/options.hpp>
#include <rowq/limit.hpp>
#include <rowq/schedule.hpp>

#include <chrono>
#include <cstddef>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace rowq {

/// The first and the longest delay of Subscription::backoff().
/// @provisional
using BackoffRange = std::pair<std::chrono::milliseconds, std::chrono::milliseconds>;

/// The contents of a configuration file. Members are named after its keys, and are empty if the file
/// does not set them. `[defaults]` and routes are applied, and paths are resolved.
///
/// @par Thread safety
/// Safe to read from any thread.
/// @provisional
struct ROWQ_API Config {
    /// What the CLI does with a job. The library itself ignores these keys.
    struct Handler {
        std::optional<std::string> exec = {};        ///< a command for `sh -c`; excludes `post`
        std::map<std::string, std::string> env = {}; ///< variables that the command also gets
        std::string cwd = {};                        ///< the command's working directory
        bool resident = false; ///< the command stays, and gets one job after the other
        std::optional<std::size_t> processes =
            {}; ///< of a resident command; default: one per worker
        std::optional<std::size_t> max_jobs = {};   ///< after which such a process is replaced
        std::optional<std::size_t> max_memory = {}; ///< likewise, in bytes
        /// How long such a process has to obey a request to stop a job. Default: 5 s.
        std::optional<std::chrono::milliseconds> kill_after = {};
        std::optional<std::string> post = {};           ///< a URL, which may contain credentials
        std::vector<std::string> headers = {};          ///< `Name: value`, or an at sign and a file
        std::optional<std::string> ca_file = {};        ///< replaces the system's certificates
        std::optional<std::string> secret_file = {};    ///< holds the signing secret or password
        std::optional<std::string> secret_env = {};     ///< the variable that holds that secret
        std::optional<std::string> retry_statuses = {}; ///< such as "409,429,5xx"
        std::optional<std::string> success_statuses = {}; ///< such as "201,204"; default: "2xx"
        bool with_parents = false;             ///< the input includes the parents' results
        std::optional<std::string> to = {};    ///< a message broker's URL; only in a `[[relay]]`
        std::optional<std::string> topic = {}; ///< see relay::Options::topic
        std::optional<std::string> cert_file = {}; ///< see relay::SinkOptions::cert_file
        std::optional<std::string> key_file = {};  ///< see relay::SinkOptions::key_file
        bool allow_unroutable = false;             ///< see relay::SinkOptions::allow_unroutable
    };

    /// The options that a kind inherits from its subscription, unless it sets them itself.
    struct ROWQ_API JobOptions {
        Handler handler = {};                     ///< for `rowq work`
        std::optional<int> max_attempts = {};     ///< may be unlimited_attempts
        std::optional<BackoffRange> backoff = {}; ///< see rowq::Subscription::backoff()
        std::optional<std::chrono::milliseconds> timeout =
            {}; ///< see rowq::Subscription::timeout()
        /// See rowq::Subscription::expires().
        std::optional<std::chrono::milliseconds> expires = {};
        std::string location = {}; ///< "FILE:LINE:COLUMN" of the entry, for error messages

        /// @cond
        // Like Config::set(), for the options of Option::Scope::kind.
        void set(const OptionValues& values);
        /// @endcond
    };

    /// A `[[subscription.kind]]`.
    struct ROWQ_API Kind : JobOptions {
        std::string name = {};                    ///< empty: the jobs that have no kind
        std::vector<std::string> aliases = {};    ///< see rowq::Kind::alias()
        std::optional<std::string> on_death = {}; ///< see rowq::Kind::on_death()
        std::string on_death_queue = {};          ///< the queue of that hook
        /// @cond
        OptionValues own_options = {}; // those that the entry sets instead of inheriting them
        /// @endcond

        /// Sets the aliases and the options that the file gives, and returns `target`.
        rowq::Kind apply_to(rowq::Kind target) const;
    };

    /// A `[[subscription]]`. See the methods of the same names in rowq::Subscription.
    struct ROWQ_API Subscription : JobOptions {
        std::string table = "rowq_jobs"; ///< a key of Config::tables, or else a standard table
        std::string queue = {};          ///< empty with `all_queues`, or without a queue column
        bool all_queues = false;         ///< pass rowq::all_queues instead of `queue`
        bool row_json = false;           ///< subscribe with Table::row_json()
        std::vector<Kind> kinds = {};    ///< in the order of the file
        std::optional<std::size_t> workers = {};       ///< its own workers; ignored with a pool
        std::optional<WorkerPool> worker_pool = {};    ///< one of the `[[worker_pool]]` entries
        PoolShare share = {};                          ///< `priority`, `weight`, `max_workers`
        std::optional<std::size_t> max_in_flight = {}; ///< jobs that are claimed at once
        std::optional<std::size_t> batch = {};         ///< needs a batch handler
        std::optional<std::chrono::milliseconds> batch_wait = {};    ///< applies with `batch`
        std::optional<bool> sync_settle = {};                        ///< wait for each commit
        std::optional<std::chrono::milliseconds> lease = {};         ///< the length of a lease
        std::optional<std::chrono::milliseconds> poll_interval = {}; ///< while the queue is idle
        std::string dead_letter = {};                                ///< a queue or a table
        std::optional<std::chrono::milliseconds> keep_done = {};     ///< retention of done jobs
        std::optional<std::chrono::milliseconds> keep_dead = {};     ///< retention of dead jobs
        std::optional<Ordering> order = {};                          ///< overrides the table's
        std::optional<std::map<std::string, int>> fair = {}; ///< weights by partition key, if on
        std::optional<CustomSql> sql = {};                   ///< `[subscription.sql]`

        /// @cond
        // Like Config::set(), for the options of a subscription. Leaves `kinds` as they are.
        void set(const OptionValues& values);
        /// @endcond

        /// Returns the entry with this name or alias, with its other names as the aliases. For any
        /// other name, returns a kind with the subscription's options.
        [[nodiscard]] Kind kind(std::string_view name) const;

        /// Sets the options that the file gives, and returns `target`. Its other options stay as
        /// they are. Kinds are not affected: use Kind::apply_to() before subscribing.
        rowq::Subscription apply_to(rowq::Subscription target) const;
    };

    /// A `[[route]]`; see Routes.
    struct Route {
        std::string name = {};  ///< the name or the prefix
        bool is_prefix = false; ///< whether `name` is a prefix
        std::string table = {}; ///< as in Subscription::table
        std::string queue = {}; ///< empty: the name that is looked up
    };

    /// A `[[limit]]`, for Broker::limit().
    struct DeclaredLimit {
        std::string table = {}; ///< as in Subscription::table
        Limit limit = {};       ///< including its queue
    };

    /// A `[[schedule]]`, for Broker::schedule().
    struct DeclaredSchedule {
        std::string table = {}; ///< as in Subscription::table
        Schedule schedule = {}; ///< including its queue
    };

    std::string file = {};   ///< the name that errors use
    std::string folder = {}; ///< where relative paths start; empty: the working directory
    std::optional<std::string> db = {};                  ///< see url()
    std::optional<std::string> db_env = {};              ///< see url()
    std::optional<std::chrono::milliseconds> grace = {}; ///< see BrokerOptions::grace()
    std::optional<std::size_t> pool_size = {};           ///< see BrokerOptions::pool_size()
    std::optional<std::chrono::milliseconds> connect_timeout = {};   ///< see BrokerOptions
    std::optional<std::chrono::milliseconds> statement_timeout = {}; ///< see BrokerOptions
    std::optional<bool> poll_only = {};                              ///< see BrokerOptions
    std::vector<std::string> on_connect = {};         ///< SQL statements for each new connection
    std::optional<std::string> password_command = {}; ///< prints the password; for `sh -c`
    std::optional<LogFormat> log_format = {};         ///< see log_observer()
    std::optional<std::string> listen = {}; ///< "HOST:PORT" for the metrics of `rowq work`
    /// The minimum time between the counts of jobs for those metrics. Empty: off.
    std::optional<std::chrono::milliseconds> backlog_refresh = std::chrono::seconds(10);

    std::map<std::string, Table<void>> tables = {}; ///< the `[[table]]` entries, by name
    Subscription defaults = {};     ///< `[defaults]`, which the entries include already
    std::vector<Route> routes = {}; ///< in the order of the file
    std::vector<Subscription> subscriptions = {}; ///< in the order of the file
    std::vector<Subscription> relays = {};        ///< the `[[relay]]` entries
    std::vector<DeclaredLimit> limits = {};       ///< in the order of the file
    std::vector<DeclaredSchedule> schedules = {}; ///< in the order of the file

    /// @cond
    // Overrides the options of the process; see declared_options(). Skips those of subscriptions.
    // Throws Error `invalid_config` for an unknown name or an invalid value.
    void set(const OptionValues& values);
    /// @endcond

    /// Returns the environment variables that no child process may inherit: the dashboard's token,
    /// and each `secret_env`.
    [[nodiscard]] std::vector<std::string> secret_variables() const;

    /// Returns the connection URL that the CLI would use: the environment variable `ROWQ_DB`, or
    /// else the variable that `db_env` names, or else `db`, or else "sqlite:rowq.db".
    /// @throws Error `invalid_config` if the variable of `db_env` is needed but unset or empty, or
    ///   if `ROWQ_DB` is empty and the file names no database.
    [[nodiscard]] std::string url() const;

    /// Returns `options` with the broker options that the file gives. `log_format` applies only if
    /// `options` has no observer, and `password_command` only if it has no password callback.
    [[nodiscard]] BrokerOptions broker_options(BrokerOptions options = {}) const;

    /// Returns the subscription to a queue. The reference is valid as long as this object.
    /// @param queue As in Subscription::queue.
    /// @param table Default: any table.
    /// @throws Error `invalid_config` unless exactly one subscription matches.
    [[nodiscard]] const Subscription& subscription(
        std::string_view queue, std::string_view table = {}) const;
};

/// Reads a configuration file, without connecting. Relative paths in it start at its folder or, if it
/// is a pipe, at the working directory. Thread safe.
/// @throws Error `invalid_config` with the file, line and column of the first mistake.
/// @provisional
[[nodiscard]] ROWQ_API Config read_config(const std::string& file);

/// Like read_config(), for TOML text that errors refer to as `name`. Paths stay as they are written.
/// @provisional
[[nodiscard]] ROWQ_API Config parse_config(std::string_view text, const std::string& name);

/// Parses a duration of up to 100 years, such as "500ms", "1.5s", "5 min", "1h30m" or "7d".
/// @throws Error `invalid_config` for any other text.
/// @provisional
[[nodiscard]] ROWQ_API std::chrono::milliseconds parse_duration(std::string_view text);

/// Parses "MIN..MAX", such as "10s..1h".
/// @throws Error `invalid_config` for any other text, or if MIN exceeds MAX.
/// @provisional
[[nodiscard]] ROWQ_API BackoffRange parse_backoff(std::string_view text);

/// Parses a number of bytes, such as "64kB", "1.5GB" or "512MiB", in either case. The "B" may be left out.
/// @throws Error `invalid_config` for any other text.
/// @provisional
[[nodiscard]] ROWQ_API std::size_t parse_size(std::string_view text);

/// Parses a rate, such as "100/s", "100/min" or "5/10m".
/// @throws Error `invalid_config` for any other text, or outside the bounds of Rate.
/// @provisional
[[nodiscard]] ROWQ_API Rate parse_rate(std::string_view text);

} // namespace rowq
