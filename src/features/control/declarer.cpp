#include "features/control/declarer.hpp"

#include "core/engine/consume/deliver/reporter.hpp"
#include "core/foundation/base/uuid.hpp"
#include "core/foundation/base/value_conversions.hpp"
#include "core/foundation/base/worker_name.hpp"
#include "core/storage/db/errors.hpp"
#include "features/control/sql/migrations.hpp"

#include <rowq/internal/text.hpp>
#include <rowq/version.hpp>

#include <fmt/format.h>

#include <utility>

namespace rowq::detail::control {

constexpr std::chrono::seconds comparison_interval{3};

WorkerInfo new_identity(const runtime::Timeline& timeline) {
    return {
        .id = format_uuid(as_chars(generate_uuid())),
        .name = worker_name(),
        .version = std::string(version()),
        .started_at = consume::as_wall_time(timeline.now()),
        .schema_version = sql::schema_version};
}

Declarer::Declarer(
    const runtime::Runtime& runtime, db::Database& database, std::string table,
    const std::shared_ptr<notify::TablePoll>& poll, Observer& observer, AllDeclared declared)
    : table_(std::move(table)),
      declared_(std::move(declared)),
      observer_(observer),
      identity_(new_identity(runtime.timeline())),
      shared_(database, table_, database.lock_limits(default_lock_timeout)),
      stored_(poll),
      comparing_(runtime, [this](Time) { return compare(); }),
      heartbeats_(
          runtime,
          [this](Time) {
              send_heartbeat();
              return heartbeats_.next_tick(heartbeat_interval);
          }),
      signing_off_(runtime, [this](Time) {
          comparing_.stop();
          heartbeats_.stop();
          if (sends_heartbeats_) withdraw();
          signed_off_.set_value();
          return runtime::never;
      }) {}

// The heartbeat comes first, so that no other process takes these declarations for those of a dead one.
void Declarer::declare(bool drains) try {
    shared_.require("declaring a limit, a schedule or a death hook");
    std::set<std::string> subjects;
    for (const auto* declared : declared_) {
        for (const auto& [subject, digest] : declared->digests()) {
            subjects.insert(subject);
            if (!drains || declared->holds_while_draining())
                identity_.declarations[subject] = digest;
        }
    }
    identity_.declared_at = shared_.now();
    send_heartbeat();
    const auto live = shared_.workers();
    std::erase_if(subjects, [&](const std::string& subject) {
        const auto* winner = newest_declarer(live, subject);
        return winner != nullptr && winner->id != identity_.id;
    });
    store(subjects);
    const auto stored = shared_.declarations(&stored_);
    for (const auto* declared : declared_) {
        for (const auto& [subject, digest] : declared->digests()) {
            if (!subjects.contains(subject) || stored.contains(subject)) continue;
            warn(fmt::format(
                "an operator's setting overrides this process's declaration of {}: end that with \"rowq {}\"",
                printable(subject), declared->command_to_end_override()));
        }
    }
} catch (const Error& error) {
    throw error.at(table_, "");
}

void Declarer::withdraw() {
    static_cast<void>(db::capture_error([&] { // otherwise the heartbeat expires
        shared_.sign_off(identity_.id, {});
        return db::Results();
    }));
}

void Declarer::start(bool sends_heartbeats) {
    sends_heartbeats_ = sends_heartbeats;
    comparing_.start(stored_.repeat(&comparing_, comparison_interval));
    if (sends_heartbeats) heartbeats_.start(heartbeats_.next_tick(heartbeat_interval));
}

std::future<void> Declarer::sign_off() {
    auto done = signed_off_.get_future();
    signing_off_.start();
    return done;
}

void Declarer::stop() noexcept {
    for (auto* service : {&signing_off_, &comparing_, &heartbeats_}) service->stop();
}

// After an outage of the database, every process looks dead until its next heartbeat. So two comparisons in
// a row must agree. A missing row is left alone, because it may belong to a dump that is being restored.
Declarer::Time Declarer::compare() try {
    const auto outdated_before = std::exchange(outdated_, {});
    std::optional<std::vector<WorkerInfo>> live;
    std::set<std::string> confirmed;
    for (const auto& [subject, digest] : shared_.declarations(&stored_)) {
        const auto own = identity_.declarations.find(subject);
        if (own == identity_.declarations.end() || own->second == digest) continue;
        if (!live) live = shared_.workers();
        const auto* winner = newest_declarer(*live, subject);
        if (winner == nullptr || winner->id != identity_.id) continue;
        (outdated_before.contains(subject) ? confirmed : outdated_).insert(subject);
    }
    store(confirmed);
    for (const auto& subject : confirmed)
        warn(fmt::format(
            "{} follows this process's declaration again, because no newer process declares it",
            printable(subject)));
    return stored_.repeat(&comparing_, comparison_interval);
} catch (const Error& error) {
    if (!db::is_outage(error) && !std::exchange(has_warned_, true))
        warn(fmt::format("cannot keep this process's declarations up to date: {}", error.what()));
    return comparing_.next_tick(comparison_interval);
}

void Declarer::store(const std::set<std::string>& subjects) {
    for (auto* declared : declared_) declared->store(shared_, subjects);
}

void Declarer::send_heartbeat() {
    WorkerInfo worker = identity_;
    worker.stopping = stopping_;
    worker.heartbeat_at = consume::as_wall_time(shared_.timeline().now());
    shared_.report(worker, {});
}

void Declarer::warn(std::string_view text) const {
    observer_.on(
        {.type = BrokerEvent::Type::warning,
         .subscription = table_,
         .table = table_,
         .text = text});
}

} // namespace rowq::detail::control
