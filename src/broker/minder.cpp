// Ticks: no more than four a second, whatever the number of subscriptions.
#include "broker/minder.hpp"

#include "broker/failover_probe.hpp"
#include "claim/schema_tracker.hpp"
#include "db/values.hpp"

#include <array>
#include <chrono>
#include <exception>
#include <map>
#include <string_view>
#include <utility>

namespace rowq::detail::broker {

namespace {

using namespace std::chrono_literals;

constexpr auto tick = 250ms;

// Who writes all the time is looked after so often.
constexpr auto between_changes = 50ms;

// Of the wait for a table that somebody has locked: the others want to be looked at, too.
constexpr auto wait_for_table = 100ms;

} // namespace

Minder::Minder(
    db::Database& database, const std::vector<std::unique_ptr<Service>>& services,
    std::unique_ptr<db::Changes> changes)
    : database_(database),
      services_(services),
      changes_(std::move(changes)),
      thread_([this](const std::stop_token& stop) { run(stop); }) {}

void Minder::run(const std::stop_token& stop) {
    const std::stop_callback end(stop, [this] { stopped_.set(); });
    const int descriptor = changes_ ? changes_->descriptor() : -1;
    FailoverProbe failover(database_);
    auto next_tick = StopEvent::Time::clock::now() + tick;
    for (;;) {
        const bool told = stopped_.wait(descriptor, next_tick);
        if (stop.stop_requested()) return;
        if (changes_ && changes_->any()) look_everywhere();
        const auto now = StopEvent::Time::clock::now();
        if (now >= next_tick) {
            for (const auto& service : services_) service->give_back_stale();
            if (failover.poll(now)) {
                for (const auto& service : services_) service->wake();
            }
            look_for_work();
            next_tick = now + tick;
        }
        if (told) stopped_.wait(-1, now + between_changes);
    }
}

// Whoever has a worker that looks, or all of them busy, looks for himself.
void Minder::look_everywhere() {
    std::map<std::string_view, Unattended> tables;
    for (const auto& service : services_) {
        if (service->unattended())
            tables[service->queue().statements.due_groups.query().text()].push_back(service.get());
        else
            service->wake();
    }
    for (const auto& [text, unattended] : tables) look(unattended);
}

// Where one subscription of a table is due to look, all of its unattended ones are.
void Minder::look_for_work() {
    const auto now = ClaimPacer::Time::clock::now();
    std::map<std::string_view, Unattended> due; // by the statement's text, one a table
    for (const auto& service : services_) {
        if (service->wants_look(now, tick))
            due[service->queue().statements.due_groups.query().text()];
    }
    if (due.empty()) return;
    for (const auto& service : services_) {
        if (!service->unattended()) continue;
        const auto found = due.find(service->queue().statements.due_groups.query().text());
        if (found != due.end()) found->second.push_back(service.get());
    }
    for (const auto& [text, unattended] : due) {
        if (!unattended.empty()) look(unattended);
    }
}

void Minder::look(const Unattended& unattended) {
    std::vector<Id> groups;
    std::vector<ClaimPacer::Ticket> begun;
    for (const auto* service : unattended) {
        groups.emplace_back(service->setup().group);
        begun.push_back(service->begin_look());
    }
    const auto& queue = unattended.front()->queue();
    std::vector<bool> due(unattended.size());
    try {
        auto inputs = queue.inputs();
        inputs.oldest_lease = Timestamp::max(); // this poll also serves other subscriptions
        inputs.ids = queue.dialect.list_of(groups);
        const auto found = claim::retry_on_schema_change(queue, [&] {
            const std::array calls{queue.statements.due_groups.call(inputs)};
            auto results =
                queue.gate->pass([&] { return database_.read(calls, {.lock = wait_for_table}); });
            return std::move(results.front());
        });
        for (const Value& number : found.values)
            due.at(static_cast<std::size_t>(db::as_integer(number).value())) = true;
    } catch (const std::exception& failure) {
        const auto* known = dynamic_cast<const Error*>(&failure);
        const Error error = known != nullptr ? *known : Error(ErrorCode::database, failure.what());
        const bool locked =
            error.refusal() == Refusal::locked; // no mistake: the next look comes soon
        for (auto* service : unattended)
            service->look_failed(locked || service != unattended.front() ? nullptr : &error);
        return;
    }
    for (std::size_t i = 0; i < unattended.size(); ++i) unattended[i]->looked(due[i], begun[i]);
}

} // namespace rowq::detail::broker
