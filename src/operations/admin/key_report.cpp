// One query counts the jobs of each key. The keys are then examined from the largest down, until enough are known
// to be held up.
#include "operations/admin/key_report.hpp"

#include "operations/admin/held_keys.hpp"
#include "operations/admin/limits.hpp"
#include "operations/admin/pauses.hpp"
#include "operations/sql/job_queries.hpp"
#include "operations/sql/key_queries.hpp"

#include <algorithm>
#include <set>
#include <unordered_set>

namespace rowq::detail::admin {

namespace {

constexpr std::int64_t max_counted_jobs = 2'000'000, max_counted_keys = 200'000;
constexpr std::size_t keys_per_examination = 250;

class HoldFinder {
public:
    explicit HoldFinder(const JobTables& tables) : tables_(tables) {
        const Target& target = tables.target();
        if (!tables.live().available) return;
        for (auto& pause : read_key_pauses(target.database, target.table))
            pauses_[pause.partition_key.value()].push_back(std::move(pause));
        limits_.emplace(target.database, target.table);
    }

    // Spares the key a look at its head.
    void trust_head_of(const KeyStats& key) { free_heads_.insert(&key); }

    // Sets the first hold in the order of KeyHold that each key has.
    void examine(std::span<KeyStats> keys) {
        std::map<std::string, std::map<std::string, KeyStats*>> unpaused; // by queue and key
        for (auto& key : keys) {
            if (!add_pause(key)) unpaused[key.queue][key.partition_key] = &key;
        }
        for (const auto& [queue, of_queue] : unpaused) {
            add_heads(queue, of_queue);
            add_limits(queue, of_queue);
        }
    }

    // The paused keys that are not among those with jobs.
    [[nodiscard]] std::vector<KeyStats> paused_without_jobs(
        std::span<const KeyStats> counted, const std::optional<std::string>& queue) const {
        std::set<std::pair<std::string_view, std::string_view>> known; // "" stands for any queue
        for (const auto& one : counted)
            known.insert({{one.partition_key, one.queue}, {one.partition_key, ""}});
        std::vector<KeyStats> keys;
        for (const auto& [key, pauses] : pauses_) {
            for (const auto& pause : pauses) {
                const auto name = pause.queue ? std::string_view(*pause.queue) : std::string_view();
                if ((queue && pause.queue && name != *queue) || !known.emplace(key, name).second)
                    continue;
                add_pause(keys.emplace_back(KeyStats{std::string(name), key}));
            }
        }
        return keys;
    }

private:
    using KeysByName = std::map<std::string, KeyStats*>;

    bool add_pause(KeyStats& key) const {
        const auto found = pauses_.find(key.partition_key);
        const auto* pause =
            found == pauses_.end() ? nullptr : longest_pause(found->second, key.queue);
        if (pause == nullptr) return false;
        key.hold = pause->by_handler ? KeyHold::paused_by_handler : KeyHold::paused;
        key.since = pause->since;
        key.until = pause->until;
        key.paused_in_all_queues = !pause->queue;
        return true;
    }

    // A head holds its key up only if other jobs follow it.
    void add_heads(const std::string& queue, const KeysByName& keys) {
        std::vector<std::string> names;
        for (const auto& [name, key] : keys) {
            if (key->jobs.value > 1 && !free_heads_.contains(key)) names.push_back(name);
        }
        for (const auto& head :
             heads_.try_emplace(queue, tables_, queue).first->second.read(names)) {
            const auto found = keys.find(rowq::to_string(head.key));
            if (found == keys.end() || head.state < sql::KeyState::delayed) continue;
            found->second->hold =
                head.state == sql::KeyState::dead ? KeyHold::head_dead : KeyHold::head_delayed;
            if (head.state == sql::KeyState::delayed) found->second->until = head.due_at;
        }
    }

    void add_limits(const std::string& queue, const KeysByName& keys) {
        std::vector<std::string> names;
        for (const auto& [name, key] : keys) {
            if (!key->hold) names.push_back(name);
        }
        if (!limits_) return;
        for (const auto& [name, reached] : limits_->reached_by_keys(queue, names)) {
            KeyStats& key = *keys.at(name);
            if (reached.slots_in_use >= key.jobs.value) continue; // all its jobs are running
            key.hold = reached.slots_in_use ? KeyHold::concurrency_limited : KeyHold::rate_limited;
            if (!reached.slots_in_use) key.until = reached.next_token;
        }
    }

    const JobTables& tables_;
    std::map<std::string, std::vector<Pause>> pauses_; // by key
    std::map<std::string, KeyHeads> heads_;            // by queue
    std::unordered_set<const KeyStats*> free_heads_;
    std::optional<LimitReader> limits_;
};

} // namespace

KeyReport key_report(const JobTables& tables, const KeyQuery& query) {
    if (query.limit < 1 || query.limit > 1'000)
        throw tables.invalid("the number of keys must be from 1 to 1000");
    const auto queue = tables.checked({.queue = query.queue}).value().queue;
    const auto& t = tables.view().t;
    KeyReport report{.now = tables.target().now};
    if (!t.table.keyed()) return report;

    const auto end = tables.read(sql::select_nth_id(t, {}, max_counted_jobs));
    const auto rows = tables.read(sql::select_largest_keys(
        t, queue, end.rows() > 0 ? end.at(0, 0) : Value(), max_counted_keys));
    const auto accuracy = end.rows() > 0 ? Count::Accuracy::at_least : Count::Accuracy::exact;
    std::vector<KeyStats> keys;
    for (std::size_t i = 0; i < rows.rows(); ++i)
        keys.push_back(
            {as_text(rows.at(i, 0)).value_or(""),
             as_text(rows.at(i, 1)).value_or(""),
             {as_integer(rows.at(i, 2)).value_or(0), accuracy}});

    HoldFinder finder(tables);
    for (std::size_t i = 0; i < keys.size(); ++i) {
        if (as_integer(rows.at(i, 3)) == 0) finder.trust_head_of(keys[i]);
    }
    for (std::span rest(keys); !rest.empty() && report.held.size() <= query.limit;) {
        const auto some = rest.first(std::min(rest.size(), keys_per_examination));
        rest = rest.subspan(some.size());
        finder.examine(some);
        for (const auto& key : some) {
            if (report.largest.size() < query.limit) report.largest.push_back(key);
            if (key.hold) report.held.push_back(key);
        }
    }
    if (report.held.size() <= query.limit) {
        for (auto& key : finder.paused_without_jobs(keys, queue)) {
            key.jobs.accuracy = accuracy;
            report.held.push_back(std::move(key));
        }
    }
    report.more_held =
        report.held.size() > query.limit || end.rows() > 0 || std::ssize(keys) == max_counted_keys;
    report.held.resize(std::min(report.held.size(), query.limit));
    return report;
}

} // namespace rowq::detail::admin
