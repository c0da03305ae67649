#include "features/control/table_agent.hpp"

#include "core/engine/preflight/registration.hpp"
#include "core/foundation/base/value_conversions.hpp"
#include "core/storage/db/errors.hpp"
#include "core/storage/query/bind.hpp"
#include "core/storage/sql/dialect.hpp"
#include "core/storage/sql/text.hpp"
#include "features/control/heartbeat.hpp"
#include "features/control/installation.hpp"
#include "features/control/job_canceller.hpp"

#include <rowq/broker.hpp>
#include <rowq/version.hpp>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <array>
#include <utility>

namespace rowq::detail::control {

using namespace std::chrono_literals;

sql::Collation read_collation(
    db::Database& database, const TableSpec& table, Role role, db::RunOptions limits) {
    if (!table.has(role)) return {};
    const auto probe = sql::dialect_for(database.kind()).select_collation(table, role);
    if (!probe) return {};
    const std::array calls{query::bind(*probe, {})};
    const auto row = std::move(database.read(calls, limits).front());
    return {as_bool(row.at(0, 0)) == true, as_bool(row.at(0, 1)) == true};
}

sql::Collation TableAgent::collation_of(const TableSpec& table, Role role) {
    if (!table.has(role)) return {};
    const std::string& column = table.column(role);
    if (!collations_.contains(column))
        collations_[column] = read_collation(queue_.database, table, role, statement_limits_);
    return collations_[column];
}

bool QueueNames::match(const std::string& queue, const std::string& name) {
    constexpr sql::Collation most_lenient{true, true};
    if (name == queue) return true;
    if (most_lenient.folded(name) != most_lenient.folded(queue)) return false;
    if (!collation_) collation_ = read_collation(database_, table_, Role::queue, limits_);
    return collation_->folded(name) == collation_->folded(queue);
}

namespace {

constexpr std::chrono::minutes pruning_interval{1};

// The statements give up soon, to free their connections and to try again on other ones.
db::RunOptions agent_limits(const db::Database& database) {
    auto limits = database.lock_limits(500ms);
    limits.response = std::min(limits.response, 5'000ms);
    return limits;
}

const consume::Consumer& with_queue_column(const std::vector<consume::Consumer*>& consumers) {
    const auto found = std::ranges::find_if(
        consumers, [](const auto* one) { return one->config().table.has(Role::queue); });
    return found == consumers.end() ? *consumers.front() : **found;
}

// All that decides which rows the maintenance of these subscriptions changes.
std::string maintenance_settings(const std::vector<consume::Consumer*>& consumers) {
    std::set<std::string> subscriptions;
    for (const auto* consumer : consumers) {
        const auto& config = consumer->config();
        const auto& options = *config.options;
        auto text = fmt::format(
            "{}\n{}\n{} {} {}\n{}", config.queue, options.dead_letter,
            options.keep_done.value_or(-1ms).count(), options.keep_dead.value_or(-1ms).count(),
            static_cast<int>(config.table.ordering()), consumer->queue().table.job_selection());
        for (const auto& column : config.table.columns())
            text += fmt::format("\n{} {}", static_cast<int>(column.role), column.name);
        subscriptions.insert(std::move(text));
    }
    return fmt::format("{}\n{}", version(), fmt::join(subscriptions, "\n"));
}

using consume::as_wall_time;

void add_subscription(WorkerInfo& worker, const consume::Consumer& consumer) {
    constexpr std::size_t max_running = 1'000, max_undecodable = 100;
    const auto& table = consumer.queue().table;
    const auto status = consumer.status();
    WorkerSubscription described{
        .queue = consumer.config().queue,
        .all_queues = consumer.config().table.all_fifo_groups(),
        .workers = status.health.workers,
        .busy = status.health.busy,
        .paused = status.health.paused,
        .order = table.ordering(),
        .dead_letter = consumer.queue().dead_letter,
        .filter = consumer.config().options->custom.where,
        .error = status.health.error,
        .undecodable = status.skipped,
        .fair = table.fair(),
        .worker_pool = status.health.worker_pool,
        .kinds = table.claimed_kinds(),
        .where = consumer.config().table.condition(),
        .outcomes = consumer.reporter().outcomes(),
        .batch_wait = consumer.config().options->batch_wait,
        .has_keys = table.keyed() || table.ordered_by_key()};
    for (const auto& started : status.started) {
        const auto& job = consume::as_job(started);
        if (!job.ran() || job.lost()) continue;
        const auto& queue = described.all_queues ? job.content.queue : described.queue;
        described.running.push_back(
            {job.id(), queue, as_wall_time(job.started_at()), job.stuck(), job.progress()});
    }
    std::ranges::sort(described.running, {}, &RunningJob::started_at);
    if (described.running.size() > max_running) described.running.resize(max_running);
    if (described.undecodable.size() > max_undecodable)
        described.undecodable.resize(max_undecodable);
    for (auto problem : status.problems) {
        if (!described.all_queues) problem.queue = described.queue;
        worker.problems.push_back(std::move(problem));
    }
    worker.subscriptions.push_back(std::move(described));
}

} // namespace

TableAgent::TableAgent(
    const runtime::Runtime& runtime, const std::shared_ptr<notify::TablePoll>& poll,
    WorkerInfo identity, std::vector<consume::Consumer*> consumers,
    std::span<const MakeAgentPart> make_parts)
    : runtime_(runtime),
      consumers_(std::move(consumers)),
      probe_(with_queue_column(consumers_)),
      statement_limits_(agent_limits(queue_.database)),
      directives_(poll),
      identity_(std::move(identity)),
      policies_(poll),
      lease_(poll, identity_.id, maintenance_settings(consumers_)),
      reading_(
          runtime,
          [this](Time now) {
              read_directives(now);
              return directives_.repeat(&reading_);
          },
          {sync_interval, sync_interval}),
      interrupting_(runtime, [this](Time now) { return interrupt_cancelled_jobs(now); }),
      completing_(
          runtime,
          [this](Time) {
              attempt("cancel a job", [&](const auto& tables) { complete_requests(tables); });
              return runtime::never;
          }),
      heartbeats_(
          runtime,
          [this](Time now) {
              const auto send = [&](const auto& tables) { send_heartbeat(tables, now); };
              if (!attempt("write a heartbeat", send)) return runtime::never;
              write_lease(now);
              // The next reading of the directives wakes this service sooner, unless it fails.
              return now + sync_interval + notify::TablePoll::max_delay;
          }),
      pruning_(runtime, [this](Time now) { return prune(now); }),
      signing_off_(runtime, [this](Time now) {
          for (auto* service : {&completing_, &heartbeats_}) service->stop();
          for (auto* service : services_of_parts_) service->stop();
          attempt("cancel a job", [&](const auto& tables) { complete_requests(tables); });
          attempt("write a heartbeat", [&](const auto& tables) {
              collect_counters();
              tables.sign_off(identity_.id, unreported_);
          });
          for (const auto& part : parts_) part->sign_off();
          write_lease(now);
          for (auto* service : {&reading_, &interrupting_, &pruning_}) service->stop();
          signed_off_.set_value();
          return runtime::never;
      }) {
    for (const auto& make_part : make_parts) {
        auto* const service = parts_.emplace_back(make_part(*this))->service();
        if (service != nullptr) services_of_parts_.push_back(service);
    }
    for (auto* consumer : consumers_)
        consumer->supervisor().watch(cancels_of(*consumer, requests_));
    read_directives(queue_.timeline.now());
    for (const auto& part : parts_) part->check_start();
}

// All but reading_ wait for a wake-up, which comes when there are control tables.
void TableAgent::start() {
    reading_.start(directives_.repeat(&reading_));
    for (auto* service : {&interrupting_, &completing_, &heartbeats_, &pruning_})
        service->start(runtime::never);
    for (auto* service : services_of_parts_) service->start(runtime::never);
}

std::future<void> TableAgent::sign_off() {
    for (auto* service : {&reading_, &interrupting_, &pruning_}) service->request_stop();
    auto done = signed_off_.get_future();
    signing_off_.start();
    return done;
}

// The services wake each other, so all of them stop before any is destroyed.
void TableAgent::stop() noexcept {
    for (auto* service :
         {&signing_off_, &reading_, &interrupting_, &completing_, &heartbeats_, &pruning_})
        service->stop();
    for (auto* service : services_of_parts_) service->stop();
}

void TableAgent::read_directives(Time now) try {
    if (start_ != Start::done && waits_for_restore()) return;
    if (access_ == TableAccess::missing && now >= next_search_) {
        access_ = shared_.locate();
        next_search_ = now + search_interval;
    }
    if (access_ == TableAccess::missing) return; // reading reports a missing privilege
    auto directives = read_with_parts();
    lease_.observe(std::move(directives.leases), directives_.asked_at());
    const bool has_requests = !directives.requests.empty();
    requests_->store(std::move(directives.requests), directives_.asked_at());
    if (!has_control_tables()) {
        requests_->set_tables(std::make_shared<const SharedState>(shared_));
        for (auto* service : services_of_parts_) service->wake();
        pruning_.wake(now + between_polls);
    }
    interrupting_.wake();
    if (has_requests) completing_.wake();
    for (const auto& text : directives.warnings) consumers_.front()->reporter().warn(text);
    has_directives_ = true;
    heartbeats_.wake();
} catch (const Error& error) {
    if (!is_unavailable(error)) throw;
    lose_control_tables(error);
}

Directives TableAgent::read_with_parts() {
    std::vector<db::Call> questions;
    std::vector<bool> has_asked;
    for (const auto& part : parts_) {
        const auto* const question = part->question(shared_);
        has_asked.push_back(question != nullptr);
        if (question != nullptr) questions.push_back(db::make_call(*question));
    }
    auto directives = shared_.directives(&directives_, std::move(questions));
    const auto store = [&] { return shared_.rules(); };
    for (auto& rule : rules_.update(store, directives.rules_version, queue_.timeline.now()))
        unapplied_rules_.push_back(std::move(rule));
    directives.rules = unapplied_rules_;
    const auto* answer = directives.answers.data();
    for (std::size_t i = 0; i < parts_.size(); ++i)
        parts_[i]->apply(shared_, directives, has_asked[i] ? answer++ : nullptr);
    unapplied_rules_ = {};
    return directives;
}

// A user who may read only some of the tables lacks a grant, as after a migration that has added one.
// Starting regardless would ignore the pauses and limits that the user is meant to obey.
void TableAgent::lose_control_tables(const Error& error) {
    const bool may_read_pauses =
        std::exchange(access_, TableAccess::missing) == TableAccess::readable;
    requests_->set_tables(nullptr);
    if (error.cause() == ErrorCause::permission_denied) {
        if (may_read_pauses && !has_directives_)
            throw Error(
                ErrorCode::schema,
                fmt::format(
                    "the database user may read only some of rowq's control tables ({}): {}",
                    error.text(), shared_.grants()),
                {.cause = ErrorCause::permission_denied});
        return warn_once(
            "read", fmt::format(
                        "the database user may not read rowq's control tables, so this process "
                        "keeps to its present pauses and limits, and notices no cancel request: {}",
                        shared_.grants()));
    }
    warn_once(
        "find", fmt::format(
                    "a control table is missing, so this process keeps to the pauses and limits "
                    "that it last read: unless a dump is being restored, run \"{}\"",
                    preflight::command_for("migrate", table_name())));
}

// A process that has just started has no earlier directives to keep to.
bool TableAgent::waits_for_restore() {
    Schema schema(queue_.database, table_name());
    const auto found = inspect(schema);
    const bool waits = !found.gap.empty() && (found.exists || start_ == Start::waiting);
    start_ = waits ? Start::waiting : Start::done;
    if (!waits) return false;
    warn_once(
        "start", fmt::format(
                     "{}, so this process cannot know its pauses and limits, "
                     "and starts no job: finish restoring the dump, or run \"{}\"",
                     found.gap, preflight::command_for("migrate", table_name())));
    for (auto* consumer : consumers_) consumer->set_paused(true);
    return true;
}

// Sends a statement only if the reading of the directives is late.
TableAgent::Time TableAgent::interrupt_cancelled_jobs(Time now) {
    const bool watches = attempt("read the cancel requests", [&](const auto&) {
        requests_->refresh(now - max_request_age);
        if (requests_->known()->empty()) return;
        completing_.wake();
        for (auto* consumer : consumers_) consumer->supervisor().interrupt_cancelled();
    });
    if (!watches) return runtime::never;
    const Time stale_at = std::min(now, requests_->read_at()) + max_request_age;
    return stale_at > now ? stale_at : now + max_request_age;
}

// Takes the requests in turn, so that those that keep failing do not starve the others, and limits
// the time, because thousands may wait for jobs in flight.
void TableAgent::complete_requests(const SharedState& tables) {
    const auto deadline = runtime::Deadline::after(250ms);
    const auto requests = requests_->known();
    for (auto left = requests->size(); left > 0 && !deadline.has_passed(); --left)
        complete((*requests)[next_request_++ % requests->size()], tables);
}

// Only a subscription to the job's queue knows how its jobs are claimed, so a request for an
// unfinished job of another queue is left to that queue's workers.
void TableAgent::complete(const CancelRequest& request, const SharedState& tables) {
    const auto canceller_of = [&](const consume::Consumer& consumer, sql::CancelEffect effect) {
        return QueueCanceller(
            consumer.queue(), consumer.config().table, effect, consumer.config().effects,
            consumer.config().recorder, statement_limits_);
    };
    const auto now = queue_.clock.now();
    const auto job = canceller_of(probe_, sql::CancelEffect::discard)
                         ->look(request.job, request.fingerprint, now);
    const consume::Consumer* owner = nullptr;
    for (const auto* consumer : consumers_) {
        const auto& config = consumer->config();
        if (!sql::supports_effect(config.table, request.effect)) continue;
        if (config.queue.empty() ? owner == nullptr
                                 : job_queue_names_.match(config.queue, job.queue))
            owner = consumer;
    }
    const bool removes = request.effect == sql::CancelEffect::remove;
    if (job.result == CancelResult::not_found || (job.result == CancelResult::finished && !removes))
        return tables.remove_request(request.id);
    if (job.result == CancelResult::finished) owner = &probe_;
    if (owner == nullptr) return;
    canceller_of(*owner, request.effect)->complete(request, tables, now);
}

// Sends one if its interval has passed, jobs are running or the status has changed.
void TableAgent::send_heartbeat(const SharedState& tables, Time now) {
    constexpr std::size_t max_problems = 100;
    const bool is_due = now >= next_heartbeat_;
    if (policies_.is_due(now)) {
        attempt("check for row-level security", [&](const auto&) { read_row_security(); });
        policies_.repeat(nullptr, heartbeat_interval);
    }
    WorkerInfo worker = identity_;
    worker.stopping = stopping_;
    if (!row_security_.empty()) worker.problems.push_back({"row_security", row_security_});
    for (const auto& part : parts_) part->add_problems(worker.problems);
    for (const auto* consumer : consumers_) add_subscription(worker, *consumer);
    if (worker.problems.size() > max_problems) worker.problems.resize(max_problems);
    worker.heartbeat_at = worker.started_at; // a fixed time, to compare statuses
    auto status = encode_status(worker);
    const bool runs_jobs = std::ranges::any_of(
        worker.subscriptions, [](const auto& one) { return !one.running.empty(); });
    if (!is_due && !runs_jobs && status == last_status_) return;

    worker.heartbeat_at = as_wall_time(queue_.timeline.now());
    if (is_due) collect_counters();
    try {
        tables.report(worker, unreported_);
    } catch (const Error& error) {
        if (error.outcome_unknown()) unreported_.clear(); // rather than count them twice
        throw;
    }
    unreported_.clear();
    last_status_ = std::move(status);
    // The margin keeps it from missing its tick.
    if (is_due) next_heartbeat_ = now + heartbeat_interval - 500ms;
}

// A process that is about to end must neither wait for a holder nor make others wait. Under row-level
// security, even processes of one user may see different jobs.
void TableAgent::write_lease(Time now) {
    const bool ends_soon = stopping_ || std::ranges::any_of(consumers_, [](const auto* one) {
                               return one->config().options->drain || one->config().only_job;
                           });
    attempt("write the maintenance lease", [&](const auto& tables) {
        lease_.write(tables, !ends_soon && row_security_.empty(), now);
    });
}

// A policy causes no error, and can be enabled at any time.
void TableAgent::read_row_security() {
    const auto select = queue_.dialect.row_security(queue_.table);
    if (!select) return;
    const auto found = policies_.read({query::bind(*select, {})}, statement_limits_).front();
    for (const auto& part : parts_) part->set_row_security(found.rows() > 0);
    row_security_ = found.rows() == 0 ? "" : as_text(found.at(0, 0)).value_or("");
}

void TableAgent::collect_counters() {
    for (auto* consumer : consumers_) {
        const auto counted = consumer->reporter().take_counters();
        if (counted != Counters{}) unreported_[consumer->config().queue] += counted;
    }
}

TableAgent::Time TableAgent::prune(Time now) {
    if (!has_control_tables()) return runtime::never;
    if (now < next_pruning_) return next_pruning_;
    if (!maintains()) return pruning_.next_tick(sync_interval);
    next_pruning_ = pruning_.next_tick(pruning_interval) + between_polls;
    attempt("delete old heartbeats", [&](const auto& tables) { tables.prune(); });
    for (const auto& part : parts_) part->prune();
    return next_pruning_;
}

// Claims report outages and table locks, so this stays silent about them.
bool TableAgent::attempt(
    std::string_view action, const std::function<void(const SharedState&)>& work) {
    const auto tables = requests_->tables();
    if (!tables) return false;
    try {
        work(*tables);
    } catch (const Error& error) {
        if (db::is_outage(error)) return true;
        const auto hint =
            error.cause() == ErrorCause::permission_denied ? "; " + tables->grants() : "";
        warn_once(action, fmt::format("cannot {}: {}{}", action, error.what(), hint));
    }
    return true;
}

void TableAgent::warn_once(std::string_view action, const std::string& text) {
    std::unique_lock lock(warned_mutex_);
    if (!warned_.insert(action).second) return;
    lock.unlock();
    consumers_.front()->reporter().warn(text);
}

} // namespace rowq::detail::control
