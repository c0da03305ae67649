// A *rule* is a pause that has an end or a partition key, or the limit of one key. A table may have very many, so
// workers do not read them all each second, as they do the pauses and limits of queues. They read them by change:
// each write raises a version, and stamps its rows with that.
//
// Workers that know only version 1 of the control tables never read a rule.
#pragma once

#include "core/engine/consume/loops/wakeups.hpp"
#include "core/foundation/base/value_conversions.hpp"
#include "features/control/sql/rules.hpp"

#include <rowq/job_info.hpp>
#include <rowq/limit.hpp>

#include <functional>
#include <map>
#include <span>
#include <tuple>

namespace rowq::detail::control {

struct Rule {
    enum class Subject : std::uint8_t {
        pause,          // by an operator
        handler_pause,  // a row of its own, so that it never shortens an operator's
        limit,          // by an operator; overrides the next
        declared_limit, // by a program at its start
        change,         // only says that rowq has changed jobs of the key; see KeyWatch
    };
    static constexpr Timestamp forever{std::chrono::milliseconds(max_stored_milliseconds)};

    Subject subject = Subject::pause;
    std::string queue = {}; // empty: all queues
    std::string key = {};   // empty: all keys
    // By the database's clock. A rule ends by a change of `until`, because a deleted row would go unnoticed.
    Timestamp since = {}, until = forever;
    std::optional<std::int64_t> concurrency = {};
    std::optional<Rate> rate = {};
    std::int64_t version = 0;
    runtime::Duration time_left = {}; // when it was read; max() if it has no end

    [[nodiscard]] bool is_in_effect() const noexcept { return time_left.count() > 0; }
    [[nodiscard]] bool is_pause() const noexcept { return subject <= Subject::handler_pause; }
    [[nodiscard]] bool is_limit() const noexcept {
        return !is_pause() && subject != Subject::change;
    }
    [[nodiscard]] Pause as_pause() const;
};

// Whether a rule can name this key.
[[nodiscard]] bool is_shared_key(std::string_view key);
[[nodiscard]] std::string shared_key_requirement(); // says so to a user

// Reads the concurrency, rate_jobs, rate_period_ms and burst of a row. Values that are out of range, as after an edit
// with SQL, become the nearest valid ones. Those that are not integers become the strictest valid ones, so that a
// damaged row never lifts a limit.
[[nodiscard]] Limit decode_limit_values(std::span<const Value> columns);
// The reverse.
[[nodiscard]] std::vector<Value> encode_limit_values(
    const std::optional<std::int64_t>& concurrency, const std::optional<Rate>& rate);

// Thread safe. All methods throw Error if the database fails or refuses, and `schema` before migration 2.
class RuleStore {
public:
    // `tables` has located the control tables.
    RuleStore(db::Database& database, const sql::ControlSql& tables, db::RunOptions limits)
        : database_(database), limits_(limits), sql_(tables) {}

    // Stores the rules that `make` returns for the database's time, in one transaction, and from that time on.
    // A handler's pause that is in effect only grows.
    void write(const std::function<std::vector<Rule>(Timestamp now)>& make) const;
    // Has every process look at these keys again, within a second.
    void announce_changes(const consume::ChangedKeys& keys) const;
    void forget_changed_keys() const; // replaces their names by a change of all keys
    void prune() const;

    [[nodiscard]] std::vector<Rule> changed_since(std::int64_t version) const;
    // These return only the rules in effect.
    [[nodiscard]] std::vector<Rule> of_key(const std::string& key) const;
    [[nodiscard]] std::vector<Rule> pauses() const;
    [[nodiscard]] std::vector<Rule> limits() const;

private:
    void write(
        const std::function<std::vector<Rule>(Timestamp)>& make, db::RunOptions limits) const;
    [[nodiscard]] std::vector<Rule> read(const db::Call& call) const;

    db::Database& database_;
    const db::RunOptions limits_;
    const sql::RuleSql sql_;
};

// Tells the subscriptions of this process at once, and those of others through the rules. Call it after the commit.
// It does not throw Error, because a sweep finds these keys anyway, only later. `tables` may be null.
// The empty key stands for all.
void announce_changed_keys(
    db::Database& database, const std::string& table, const sql::ControlSql* tables,
    std::vector<std::string> keys);

// The rules that one process obeys. Like LastKnown, it ends none because the restore of a dump has removed its row,
// or has brought an older one back. Not thread safe.
class KnownRules {
public:
    // `version` is the stored one. Reads only if that has changed, and returns the rules that have. Throws Error.
    [[nodiscard]] std::vector<Rule> update(
        const std::function<RuleStore()>& store, std::int64_t version, runtime::Time now);

private:
    using Key = std::tuple<std::string, Rule::Subject, std::string>;

    std::map<Key, std::int64_t>
        versions_; // of the rules in effect, except the short pauses of handlers
    std::int64_t version_ = 0;
    std::optional<runtime::Time> updated_at_;
};

} // namespace rowq::detail::control
