#include "operations/testing/simulation.hpp"

#include "core/engine/claim/schema_tracker.hpp"
#include "core/storage/sql/claims/poll_queries.hpp"
#include "features/cron/feature.hpp"
#include "features/limits/limit_gate.hpp"
#include "features/workflow/feature.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <stdexcept>

namespace rowq::detail::testing {

namespace {

// Keeps the time before the year 2200, whose due times mark waiting jobs.
constexpr std::chrono::microseconds max_skipped = std::chrono::years(100);

runtime::Deadline end_of_wait(std::chrono::milliseconds limit) {
    return runtime::Deadline::after(
        std::clamp<std::chrono::milliseconds>(limit, {}, std::chrono::years(1)));
}

// Schedules and limits go by the database's clock, which only SQLite takes from the timeline.
bool has_real_clock(BrokerCore& broker) {
    return sql::capabilities_of(broker.database()->kind()).has_own_clock;
}

Timestamp first_due_time_after(Timestamp time, const claim::Queue& queue) {
    if (!queue.table.has(Role::due_at)) return Timestamp::max();
    const auto select =
        sql::select_next_due_time({queue.dialect, queue.table, queue.schema->catalog()});
    auto inputs = queue.inputs();
    inputs.now = time;
    const auto found = queue.database.read(std::array{query::bind(select, inputs)}).front();
    if (found.rows() == 0) return Timestamp::max();
    return select.due_at_encoding.decode(found.at(0, 0)).value_or(Timestamp::max());
}

// The two conversions read the target's clock last, so that their results are never early.
runtime::Time on_timeline_of(const BrokerCore& broker, Timestamp time) {
    const Timestamp now = broker.clock()->now();
    if (time > now + max_skipped || time < now - max_skipped) return runtime::never;
    return broker.shared_runtime().timeline().now() + (time - now);
}

} // namespace

std::optional<Timestamp> by_clock_of(const BrokerCore& broker, runtime::Time time) {
    if (time == runtime::never) return std::nullopt;
    const auto left = time - broker.shared_runtime().timeline().now();
    return broker.clock()->now() + std::chrono::ceil<Timestamp::duration>(left);
}

std::shared_ptr<BrokerCore> Simulation::add(BrokerCore& broker) {
    std::shared_ptr<BrokerCore> member(&broker, [](BrokerCore*) {});
    const std::lock_guard lock(mutex_);
    brokers_.push_back(member);
    return member;
}

std::vector<BrokerCore*> Simulation::running_brokers() const {
    std::vector<BrokerCore*> running;
    const std::lock_guard lock(mutex_);
    for (const auto& member : brokers_) {
        if (const auto broker = member.lock(); broker && broker->state() == Health::State::running)
            running.push_back(broker.get());
    }
    return running;
}

std::vector<consume::Consumer*> Simulation::consumers() const {
    std::vector<consume::Consumer*> all;
    for (const auto* broker : running_brokers()) {
        for (const auto& consumer : broker->consumers()) all.push_back(consumer.get());
    }
    return all;
}

void Simulation::check_skip(std::chrono::microseconds by) const {
    if (by.count() < 0 || by > max_skipped - timeline_.skipped())
        throw Error(
            ErrorCode::invalid_config,
            "a test's time only moves forward, and the sum of the skipped times must be at most 100 years");
}

void Simulation::jump(std::chrono::microseconds by, std::chrono::milliseconds limit) {
    check_skip(by);
    timeline_.skip(by);
    const auto deadline = end_of_wait(limit);
    for (auto* broker : running_brokers()) {
        if (!broker->shared_runtime().wait_until_idle(deadline)) throw_busy(limit);
        warn_about_server_clock(*broker);
    }
    for (auto* consumer : consumers()) consumer->wakeups().wake();
}

void Simulation::warn_about_server_clock(BrokerCore& broker) {
    if (has_warned_ || !has_real_clock(broker)) return;
    const auto is_planned = [](Time run) { return run != runtime::never; };
    const auto waits_for_limit = [](const auto& one) {
        return limits::LimitGate::of(*one).is_limited() && one->held_until() != runtime::never;
    };
    has_warned_ = std::ranges::any_of(broker.feature<cron::Feature>().next_runs(), is_planned) ||
                  std::ranges::any_of(broker.consumers(), waits_for_limit);
    if (has_warned_)
        broker.observer()->on(
            {.type = BrokerEvent::Type::warning,
             .text = "schedules and limits follow the server's clock, which a test cannot move: "
                     "test them on SQLite"});
}

// A job may leave work for a service or for a consumer that has been checked already. So the brokers are quiet only
// after a round in which no job has run.
void Simulation::wait_until_quiet(std::chrono::milliseconds limit) {
    const auto deadline = end_of_wait(limit);
    for (;;) {
        const Time began = timeline_.now();
        deliveries_when_quiet_ = finished_deliveries();
        if (!run_due_work(deadline)) throw_busy(limit);
        done_until_ = began;
        if (finished_deliveries() == deliveries_when_quiet_) return;
    }
}

std::size_t Simulation::finished_deliveries() const {
    std::size_t count = 0;
    for (const auto* consumer : consumers()) count += consumer->finished_deliveries();
    return count;
}

bool Simulation::run_due_work(runtime::Deadline deadline) const {
    const auto all = consumers();
    const auto consumers_are_quiet = [&] {
        return std::ranges::all_of(all, [&](auto* one) { return one->wait_until_quiet(deadline); });
    };
    // On SQLite, a handler's transaction would block the services.
    if (!consumers_are_quiet()) return false;
    for (auto* broker : running_brokers()) {
        if (!broker->catch_up(deadline)) return false;
    }
    for (auto* consumer : all) consumer->wakeups().wake();
    return consumers_are_quiet();
}

void Simulation::throw_busy(std::chrono::milliseconds limit) const {
    std::string jobs, problems;
    for (const auto* consumer : consumers()) {
        for (const auto& job : consumer->status().started)
            jobs += fmt::format(
                "{} job {} of {}", jobs.empty() ? ":" : ",", rowq::to_string(job->id()),
                consumer->queue().subscription());
    }
    for (const auto* broker : running_brokers()) {
        for (const auto& problem : broker->health().problems) problems += "; " + problem;
    }
    const auto has_open_transaction = [](auto* one) {
        return one->database()->handler_holds_write_lock();
    };
    if (std::ranges::any_of(running_brokers(), has_open_transaction))
        problems +=
            "; a handler's transaction has SQLite's write lock, which the background services need: let it end, or jump past its timeout in one call";
    throw std::runtime_error(
        fmt::format("the broker is still busy after {} ms{}{}", limit.count(), jobs, problems));
}

// Work that was due before the last round and is still there cannot be done, and must not stop the time.
Simulation::Time Simulation::next_due_time() const {
    Time next = runtime::never;
    for (auto* broker : running_brokers()) {
        for (const Time due : due_times_of(*broker)) {
            if (due > done_until_) next = std::min(next, due);
        }
    }
    // Time has kept running, so a job may have started meanwhile. A jump would take its lease away.
    const auto is_quiet = [](auto* one) { return one->status().health.in_flight == 0; };
    if (!std::ranges::all_of(consumers(), is_quiet) ||
        finished_deliveries() != deliveries_when_quiet_)
        return timeline_.now();
    return next;
}

std::vector<Simulation::Time> Simulation::due_times_of(BrokerCore& broker) const {
    std::vector<Time> times;
    if (!has_real_clock(broker)) times = broker.feature<cron::Feature>().next_runs();
    for (const Timestamp due : broker.feature<workflow::Feature>().due_times())
        times.push_back(on_timeline_of(broker, due));
    Timestamp done_until = broker.clock()->now(); // read first, so that the result is never late
    done_until -= std::chrono::ceil<Timestamp::duration>(timeline_.now() - done_until_);
    for (const auto& consumer : broker.consumers()) {
        times.push_back(
            on_timeline_of(broker, first_due_time_after(done_until, consumer->queue())));
        if (!has_real_clock(broker) || !limits::LimitGate::of(*consumer).is_limited())
            times.push_back(consumer->held_until());
    }
    return times;
}

Simulation::Time Simulation::held_until() const {
    Time next = runtime::never;
    for (const auto* consumer : consumers()) next = std::min(next, consumer->held_until());
    return next;
}

} // namespace rowq::detail::testing
