#include "broker/table_agent.hpp"

#include "control/job_canceller.hpp"
#include "control/registration.hpp"

#include <rowq/broker.hpp>

#include <fmt/format.h>

#include <algorithm>
#include <utility>

namespace rowq::detail::broker {

namespace {

// How often to look for control tables that do not exist yet.
constexpr std::chrono::seconds search_interval{3};
constexpr std::chrono::minutes pruning_interval{1};

// Bounds the time for completing requests, so that the next directives are read on time.
constexpr std::chrono::milliseconds max_completion_time{250};

// The statements must give up soon, because one thread runs them all.
constexpr std::chrono::milliseconds agent_lock_timeout{500};
constexpr std::chrono::milliseconds agent_response_timeout{5'000};

db::Limits agent_limits(const db::Database& database) {
    auto limits = database.lock_limits(agent_lock_timeout);
    limits.response = std::min(limits.response, agent_response_timeout);
    return limits;
}

} // namespace

TableAgent::TableAgent(std::vector<consume::Consumer*> consumers)
    : consumers_(std::move(consumers)),
      shared_(queue_.database, queue_.table.name(), agent_limits(queue_.database)),
      unique_keys_(
          queue_.database, consumers_.front()->config().table, queue_.clock,
          agent_limits(queue_.database),
          [this](const std::string& queue) { wake_process(queue_.table.name(), queue); }),
      queue_names_(
          queue_.database, consumers_.front()->config().table, agent_limits(queue_.database)),
      limits_(
          consumers_, agent_limits(queue_.database),
          [this](const auto& queue, const auto& name) { return queue_names_.match(queue, name); }) {
}

void TableAgent::read_directives(Time now) try {
    if (start_ != Start::done && waits_for_restore()) return;
    if (!available_ && now >= next_search_) locate(now);
    if (available_) apply(limits_.read_with_directives(shared_, now));
} catch (const Error& error) {
    if (!control::is_unavailable(error)) throw;
    available_ = false;
    if (error.cause() == ErrorCause::permission_denied) {
        if (!has_directives_) apply({}); // ends a wait for a restore
        return warn_once(
            "read", fmt::format(
                        "the database user may not read rowq's control tables, so this process "
                        "ignores pause, resume and cancel: {}",
                        shared_.grants()));
    }
    warn_once(
        "find", fmt::format(
                    "a control table is missing, so this process keeps to the pauses and limits "
                    "that it last read: unless a dump is being restored, run \"{}\"",
                    control::command_for("migrate", table_name())));
}

// A process that has just started has no earlier directives to keep to.
bool TableAgent::waits_for_restore() {
    const auto problem = shared_.incomplete_table(start_ == Start::waiting);
    start_ = problem.empty() ? Start::done : Start::waiting;
    if (problem.empty()) return false;
    warn_once(
        "start", fmt::format(
                     "the control table {}, so this process cannot know its pauses and limits, "
                     "and starts no job: finish restoring the dump, or run \"{}\"",
                     problem, control::command_for("migrate", table_name())));
    for (auto* consumer : consumers_) consumer->set_paused(true);
    return true;
}

void TableAgent::locate(Time now) {
    const auto access = shared_.locate();
    next_search_ = now + search_interval;
    available_ = access != control::TableAccess::missing; // reading reports a missing privilege
}

void TableAgent::apply(control::Directives directives) {
    consume::JobSupervisor::Names cancelled, paused;
    for (const auto& text : directives.warnings) consumers_.front()->reporter().warn(text);
    for (const auto& request : directives.requests) cancelled.insert(request.job);
    for (const auto& pause : directives.pauses) paused.insert(pause.queue.value_or(""));
    for (auto* consumer : consumers_) {
        const auto& config = consumer->config();
        consumer->set_paused(
            is_paused(config.queue, paused),
            config.table.all_groups() ? paused : consume::JobSupervisor::Names());
        consumer->supervisor().hold_back(cancelled);
    }
    requests_ = std::move(directives.requests);
    has_directives_ = true;
}

bool TableAgent::is_paused(const std::string& queue, const consume::JobSupervisor::Names& paused) {
    if (paused.contains("") || paused.contains(queue)) return true;
    return std::ranges::any_of(
        paused, [&](const auto& name) { return queue_names_.match(queue, name); });
}

void TableAgent::write_state(Time now, bool stopping) {
    if (!available_) return;
    attempt("write a heartbeat", [&] { heartbeats_.send_if_due(now, stopping); });
    if (!requests_.empty()) attempt("cancel a job", [&] { complete_requests(); });
    attempt("update rowq_unique_keys", [&] { unique_keys_.sweep(now); });
    if (now < next_pruning_) return;
    next_pruning_ = now + pruning_interval;
    attempt("delete old heartbeats", [&] { shared_.prune(); });
    attempt("delete the old usage of limits", [&] { limits_.prune(); });
}

// Takes the requests in turn, so that those that keep failing do not starve the others.
void TableAgent::complete_requests() {
    const auto deadline = Time::clock::now() + max_completion_time;
    Table table = consumers_.front()->config().table;
    const auto catalog =
        control::Schema(queue_.database, table.name(), agent_lock_timeout).job_table_catalog();
    if (table.has(Role::payload) && catalog.find(table.column(Role::payload)) == nullptr)
        table.use_custom_fetch();
    table.set_lease(queue_.lease);
    table.set_condition("");
    const sql::JobView view{{queue_.dialect, table, catalog}, ""};
    for (std::size_t left = requests_.size(); left > 0; --left) {
        const auto& request = requests_[next_request_++ % requests_.size()];
        if (!sql::supports_effect(table, request.effect)) continue; // it is still held back
        control::JobCanceller canceller(
            queue_.database, view, request.effect, agent_limits(queue_.database));
        const auto tried = canceller.attempt(request.job, request.fingerprint, queue_.clock.now());
        if (tried.result != CancelResult::requested) shared_.remove_request(request.id);
        if (Time::clock::now() >= deadline) return;
    }
}

void TableAgent::sign_off() {
    if (!available_) return;
    if (!requests_.empty()) attempt("cancel a job", [&] { complete_requests(); });
    attempt("write a heartbeat", [&] { heartbeats_.sign_off(); });
}

// Claims report outages and table locks, so this stays silent about them.
void TableAgent::attempt(std::string_view action, const std::function<void()>& work) try {
    work();
} catch (const Error& error) {
    const auto cause = error.cause();
    if (error.retryable() || error.connection_lost() || error.code() == ErrorCode::connect ||
        error.code() == ErrorCode::closed || cause == ErrorCause::read_only ||
        cause == ErrorCause::timeout || cause == ErrorCause::lock_not_available)
        return;
    const auto hint = cause == ErrorCause::permission_denied ? "; " + shared_.grants() : "";
    warn_once(action, fmt::format("cannot {}: {}{}", action, error.what(), hint));
}

void TableAgent::warn_once(std::string_view action, const std::string& text) {
    if (warned_.insert(action).second) consumers_.front()->reporter().warn(text);
}

} // namespace rowq::detail::broker
