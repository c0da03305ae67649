#include "features/control/pause_agent.hpp"

#include "core/storage/db/errors.hpp"

#include <algorithm>
#include <utility>

namespace rowq::detail::control {

namespace {

bool reads_all_queues(const consume::Consumer& consumer) {
    return consumer.config().table.all_fifo_groups();
}

} // namespace

class PauseAgent::Link final : public consume::KeyRules {
public:
    Link(std::shared_ptr<Handle> handle, consume::Consumer& consumer)
        : handle_(std::move(handle)), consumer_(consumer) {}

    bool is_paused(const Content& job) const override {
        const auto& key = job.partition_key.value();
        if (!reads_all_queues(consumer_)) return consumer_.admission().is_key_paused(key);
        const std::lock_guard lock(handle_->mutex);
        return handle_->agent != nullptr && !key.empty() &&
               handle_->agent->end_for(key, job.queue) > consumer_.queue().timeline.now();
    }

    void pause(const Content& job, Outcome outcome) override {
        const std::lock_guard lock(handle_->mutex);
        if (handle_->agent != nullptr) handle_->agent->request(consumer_, job, outcome);
    }

    void announce_change(const std::optional<std::string>& key) override {
        consumer_.wakeups().wake_keys(
            key ? consume::ChangedKeys(std::vector{*key}) : consume::ChangedKeys());
        const std::lock_guard lock(handle_->changes_mutex);
        if (handle_->agent == nullptr) return;
        handle_->agent->changed_keys_.insert(key.value_or(""));
        handle_->agent->service_.wake();
    }

private:
    const std::shared_ptr<Handle> handle_;
    consume::Consumer& consumer_;
};

PauseAgent::PauseAgent(TableAgent& agent)
    : agent_(agent), service_(agent.shared_runtime(), [this](Time now) { return step(now); }) {
    handle_->agent = this;
    for (auto* consumer : agent_.consumers())
        consumer->supervisor().obey(std::make_shared<Link>(handle_, *consumer));
}

PauseAgent::~PauseAgent() {
    service_.stop();
    const std::scoped_lock lock(handle_->mutex, handle_->changes_mutex);
    handle_->agent = nullptr;
}

void PauseAgent::apply(const SharedState& tables, const Directives& directives, const db::Result*) {
    const Time now = tables.timeline().now();
    consume::ChangedKeys changed(std::in_place);
    if (!knows_collation_) pass_on_collation();
    const std::lock_guard lock(handle_->mutex);
    for (const auto& rule : directives.rules) {
        if (rule.is_pause()) note(rule, now);
        if (rule.subject != Rule::Subject::change || !changed) continue;
        if (rule.key.empty())
            changed.reset();
        else
            changed->push_back(rule.key);
    }
    for (auto* consumer : agent_.consumers()) {
        for (const auto& rule : directives.rules) {
            if (rule.is_pause() && !rule.key.empty()) pass_on_key(rule.key, *consumer);
        }
        if (!changed || !changed->empty()) consumer->wakeups().wake_keys(changed);
    }
    if (!directives.rules.empty()) service_.wake(next_cleaning_);
    paused_queues_.clear();
    for (const auto& pause : directives.pauses) paused_queues_.insert(pause.queue.value_or(""));
    pass_on_queues(now);
}

// Like a queue's pause, a key's covers the spellings that claims take for the same.
void PauseAgent::pass_on_collation() {
    for (auto* consumer : agent_.consumers()) {
        const TableSpec& table = consumer->queue().table;
        consumer->admission().set_key_collation(agent_.collation_of(table, key_role(table)));
    }
    knows_collation_ = true;
}

// A handler of this process may have asked for more than is stored so far.
void PauseAgent::note(const Rule& rule, Time now) {
    Time& end = ends_[rule.key][{rule.queue, rule.subject}];
    const Time earlier = rule.subject == Rule::Subject::handler_pause ? end : Time{};
    if (!rule.is_in_effect())
        end = {};
    else if (rule.time_left == runtime::Duration::max())
        end = runtime::never;
    else
        end = std::max(earlier, now + rule.time_left);
}

void PauseAgent::request(consume::Consumer& consumer, const Content& job, Outcome outcome) {
    const bool is_of_key = outcome.pauses() == PauseScope::key;
    const auto key = is_of_key ? job.partition_key.value_or("") : "";
    const auto& queue = reads_all_queues(consumer) ? job.queue : consumer.config().queue;
    if (!agent_.has_control_tables() || (is_of_key && !is_shared_key(key)) ||
        queue.size() > sql::max_shared_queue_bytes || outcome.delay().count() == 0)
        return;
    const Time now = consumer.queue().timeline.now();
    Time& end = ends_[key][{queue, Rule::Subject::handler_pause}];
    end =
        std::max<Time>(end, now + std::min<runtime::Duration>(outcome.delay(), max_handler_pause));
    requested_[{queue, key}] = end;
    service_.wake();
    if (!is_of_key) return pass_on_queues(now);
    for (auto* other : agent_.consumers()) pass_on_key(key, *other);
}

PauseAgent::Time PauseAgent::end_for(const std::string& key, const std::string& queue) {
    Time latest{};
    const auto found = ends_.find(key);
    if (found == ends_.end()) return latest;
    for (const auto& [rule, end] : found->second) {
        if (end > latest && (rule.first.empty() || queue_names_.match(queue, rule.first)))
            latest = end;
    }
    return latest;
}

void PauseAgent::pass_on_key(const std::string& key, consume::Consumer& consumer) {
    consumer.set_key_pause(key, end_for(key, consumer.config().queue));
}

void PauseAgent::pass_on_queues(Time now) {
    admission::Names paused(paused_queues_.begin(), paused_queues_.end());
    for (const auto& [rule, end] : ends_[""]) {
        if (end <= now) continue;
        paused.insert(rule.first);
        service_.wake(end);
    }
    for (auto* consumer : agent_.consumers()) {
        const auto& queue = consumer->config().queue;
        const auto covers = [&](const std::string& name) {
            return name.empty() || queue_names_.match(queue, name);
        };
        const bool has_no_end = std::ranges::any_of(paused_queues_, covers);
        const Time end = end_for("", queue);
        const auto left = std::chrono::ceil<std::chrono::seconds>(std::max(end, now) - now);
        consumer->set_paused(
            has_no_end || end > now, reads_all_queues(*consumer) ? paused : admission::Names(),
            has_no_end ? "until \"rowq resume\"" : "for " + std::to_string(left.count()) + " s");
    }
}

PauseAgent::Time PauseAgent::step(Time now) {
    std::unique_lock lock(handle_->mutex);
    if (!ends_[""].empty()) pass_on_queues(now);
    std::erase_if(ends_[""], [&](const auto& entry) { return entry.second <= now; });
    if (now >= next_cleaning_) {
        next_cleaning_ = now + std::chrono::minutes(1);
        std::erase_if(ends_, [&](const auto& of_key) {
            return std::ranges::all_of(of_key.second, [&](auto& one) { return one.second <= now; });
        });
    }
    const Time next = ends_.size() > ends_.count("") ? next_cleaning_ : runtime::never;
    lock.unlock();
    return store_requests() ? next : now + sync_interval;
}

bool PauseAgent::store_requests() {
    std::unique_lock lock(handle_->mutex);
    const auto pauses = std::exchange(requested_, {});
    lock = std::unique_lock(handle_->changes_mutex);
    const auto keys = std::exchange(changed_keys_, {});
    lock.unlock();
    if (pauses.empty() && keys.empty()) return true;
    bool is_done = true;
    const auto store = [&](const SharedState& tables) {
        const auto rules = [&](Timestamp database_time) {
            std::vector<Rule> all;
            const Time now = tables.timeline().now();
            for (const auto& [names, end] : pauses) {
                const auto left = std::chrono::ceil<std::chrono::milliseconds>(end - now);
                if (end <= now) continue;
                all.push_back(
                    {Rule::Subject::handler_pause,
                     names.first,
                     names.second,
                     {},
                     database_time + left});
            }
            return all;
        };
        try {
            if (!pauses.empty()) tables.rules().write(rules);
            if (!keys.empty())
                tables.rules().announce_changes(std::vector(keys.begin(), keys.end()));
        } catch (const Error& error) {
            is_done = !db::is_outage(error) && !error.retryable();
            throw;
        }
    };
    agent_.attempt("store a handler's pause, or which keys have changed", store);
    if (is_done) return true;
    const std::scoped_lock both(handle_->mutex, handle_->changes_mutex);
    requested_.insert(pauses.begin(), pauses.end());
    changed_keys_.insert(keys.begin(), keys.end());
    return false;
}

void PauseAgent::prune() {
    agent_.attempt(
        "delete the rules that have ended", [](const auto& tables) { tables.rules().prune(); });
}

} // namespace rowq::detail::control
