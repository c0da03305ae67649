#include "features/control/rules.hpp"

#include "core/engine/broker/wake_router.hpp"
#include "core/storage/db/conflict_retry.hpp"

#include <algorithm>
#include <array>

namespace rowq::detail::control {

namespace {

using Subject = Rule::Subject;

constexpr std::array<std::string_view, 5> subject_names{
    "pause", "handler_pause", "limit", "declared_limit", "change"};

std::string name_of(Subject subject) {
    return std::string(subject_names.at(static_cast<std::size_t>(subject)));
}

std::int64_t stored_time(Timestamp time) {
    return std::chrono::ceil<std::chrono::milliseconds>(time.time_since_epoch()).count();
}

// A damaged end means none.
std::optional<Rule> decode_rule(std::span<const Value> row) {
    using std::chrono::milliseconds;
    const auto* subject = std::ranges::find(subject_names, as_text(row[1]).value_or(""));
    if (subject == subject_names.end()) return std::nullopt;
    const auto limit = decode_limit_values(row.subspan(6, 4));
    Rule rule{
        .subject = static_cast<Subject>(subject - subject_names.begin()),
        .queue = as_text(row[2]).value_or(""),
        .key = as_text(row[0]).value_or(""),
        .since = clamped_time<milliseconds>(row[4]),
        .until = as_integer(row[5]) ? clamped_time<milliseconds>(row[5]) : Rule::forever,
        .concurrency = limit.concurrency,
        .rate = limit.rate,
        .version = as_integer(row[3]).value_or(0)};
    constexpr std::chrono::years longest{100};
    const auto left = rule.until - clamped_time<milliseconds>(row[10]);
    rule.time_left = left > longest ? runtime::Duration::max()
                                    : runtime::Duration(std::max(left, Timestamp::duration(0)));
    return rule;
}

} // namespace

Pause Rule::as_pause() const {
    const auto if_named = [](const std::string& name) {
        return name.empty() ? std::nullopt : std::optional(name);
    };
    return {
        if_named(queue), since, if_named(key),
        until == forever ? std::nullopt : std::optional(until), subject == Subject::handler_pause};
}

bool is_shared_key(std::string_view key) {
    return !key.empty() && key.size() <= sql::max_shared_key_bytes && is_text_id(key);
}

std::string shared_key_requirement() {
    return "the partition key must be UTF-8 text of 1 to " +
           std::to_string(sql::max_shared_key_bytes) + " bytes";
}

Limit decode_limit_values(std::span<const Value> columns) {
    const auto number = [&](std::size_t column, std::int64_t max,
                            std::int64_t strictest) -> std::optional<std::int64_t> {
        if (std::holds_alternative<Null>(columns[column])) return std::nullopt;
        return std::clamp<std::int64_t>(as_integer(columns[column]).value_or(strictest), 1, max);
    };
    Limit limit{.concurrency = number(0, max_limit, 1)};
    const std::int64_t longest = max_rate_period.count();
    const std::chrono::milliseconds period(number(2, longest, longest).value_or(longest));
    if (const auto jobs = number(1, max_limit, 1))
        limit.rate = Rate{*jobs, period, number(3, max_limit, 1)};
    return limit;
}

std::vector<Value> encode_limit_values(
    const std::optional<std::int64_t>& concurrency, const std::optional<Rate>& rate) {
    const auto or_null = [](std::optional<std::int64_t> number) {
        return number ? Value{*number} : Value{};
    };
    if (!rate) return {or_null(concurrency), {}, {}, {}};
    return {
        or_null(concurrency), rate->jobs, std::int64_t{rate->period.count()}, or_null(rate->burst)};
}

void RuleStore::write(const std::function<std::vector<Rule>(Timestamp)>& make) const {
    write(make, limits_);
}

void RuleStore::write(
    const std::function<std::vector<Rule>(Timestamp)>& make, db::RunOptions limits) const {
    const auto work = [&](db::Transaction& in) {
        const auto found =
            in.run(
                  std::array{db::make_call(sql_.raise_version), db::make_call(sql_.select_version)})
                .back();
        const auto now = clamped_time<std::chrono::milliseconds>(found.at(0, 1));
        std::vector<db::Call> calls;
        for (const auto& rule : make(now)) {
            const bool grows = rule.subject == Subject::handler_pause && rule.until > now;
            auto& call = calls.emplace_back(db::make_call(
                grows ? sql_.extend : sql_.set, {rule.key, name_of(rule.subject), rule.queue,
                                                 as_integer(found.at(0, 0)).value_or(0),
                                                 stored_time(now), stored_time(rule.until)}));
            for (auto& value : encode_limit_values(rule.concurrency, rule.rate))
                call.parameters.push_back(std::move(value));
        }
        return in.finish(calls);
    };
    limits.idle = std::chrono::seconds(5); // a frozen writer must not keep the version locked
    db::retry_on_conflict(nullptr, [&] { return database_.transact(work, limits); });
}

// A row for each of many keys would cost more than the lap over all keys that it saves.
void RuleStore::announce_changes(const consume::ChangedKeys& keys) const {
    constexpr std::size_t max_keys = 1'000;
    const bool names_keys =
        keys && keys->size() <= max_keys && std::ranges::all_of(*keys, is_shared_key);
    auto limits = limits_;
    limits.may_be_lost = true;
    write(
        [&](Timestamp now) {
            std::vector<Rule> rules;
            for (const auto& key : names_keys ? *keys : std::vector<std::string>{""})
                rules.push_back({.subject = Subject::change, .key = key, .until = now});
            return rules;
        },
        limits);
}

void RuleStore::forget_changed_keys() const {
    const std::array calls{db::make_call(sql_.delete_changed_keys)};
    const auto deleted =
        db::retry_on_conflict(nullptr, [&] { return database_.write(calls, limits_); });
    if (deleted.front().affected > 0) announce_changes(std::nullopt);
}

void RuleStore::prune() const {
    auto limits = limits_;
    limits.may_be_lost = true;
    const std::array calls{db::make_call(sql_.prune)};
    db::retry_on_conflict(nullptr, [&] { return database_.write(calls, limits); });
}

std::vector<Rule> RuleStore::changed_since(std::int64_t version) const {
    return read(db::make_call(sql_.select_changed, {version}));
}

std::vector<Rule> RuleStore::of_key(const std::string& key) const {
    return read(db::make_call(sql_.select_of_key, {key}));
}

std::vector<Rule> RuleStore::pauses() const {
    return read(db::make_call(
        sql_.select_of_subjects, {name_of(Subject::pause), name_of(Subject::handler_pause)}));
}

std::vector<Rule> RuleStore::limits() const {
    return read(db::make_call(
        sql_.select_of_subjects, {name_of(Subject::limit), name_of(Subject::declared_limit)}));
}

std::vector<Rule> RuleStore::read(const db::Call& call) const {
    const auto rows = std::move(database_.read({&call, 1}, limits_).front());
    std::vector<Rule> rules;
    for (std::size_t i = 0; i < rows.rows(); ++i) {
        if (auto rule = decode_rule(rows.row(i))) rules.push_back(std::move(*rule));
    }
    return rules;
}

void announce_changed_keys(
    db::Database& database, const std::string& table, const sql::ControlSql* tables,
    std::vector<std::string> keys) try {
    if (keys.empty()) return;
    std::ranges::sort(keys);
    keys.erase(std::unique(keys.begin(), keys.end()), keys.end());
    const auto changed =
        keys.front().empty() ? std::nullopt : consume::ChangedKeys(std::move(keys));
    broker::wake_keys_in_process(table, changed);
    if (tables == nullptr) return;
    RuleStore(database, *tables, database.lock_limits(std::chrono::seconds(2)))
        .announce_changes(changed);
} catch (const Error&) {
    return;
}

// After a long outage, the rows of the rules that have ended meanwhile may be gone. So all are read again.
std::vector<Rule> KnownRules::update(
    const std::function<RuleStore()>& store, std::int64_t version, runtime::Time now) {
    const bool was_away =
        updated_at_ && now > *updated_at_ + runtime::Duration(sql::ended_rule_retention) / 2;
    const bool reads_all = was_away || version < version_;
    std::vector<Rule> changes;
    if (version == version_) {
        updated_at_ = now;
        return changes;
    }
    auto rows = store().changed_since(reads_all ? 0 : version_);
    auto missing = was_away ? versions_ : decltype(versions_)();
    updated_at_ = now;
    version_ = version;
    for (auto& rule : rows) {
        version_ = std::max(version_, rule.version);
        const Key key{rule.key, rule.subject, rule.queue};
        missing.erase(key);
        const auto known = versions_.find(key);
        if (known != versions_.end() && known->second >= rule.version) continue;
        if (rule.is_in_effect() && rule.subject != Subject::handler_pause)
            versions_[key] = rule.version;
        else if (known != versions_.end())
            versions_.erase(known);
        changes.push_back(std::move(rule));
    }
    for (const auto& [key, unused] : missing) {
        versions_.erase(key);
        changes.push_back(
            {.subject = std::get<1>(key), .queue = std::get<2>(key), .key = std::get<0>(key)});
    }
    return changes;
}

} // namespace rowq::detail::control
