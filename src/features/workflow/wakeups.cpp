#include "features/workflow/wakeups.hpp"

#include "core/foundation/base/uuid.hpp"
#include "features/workflow/sql/wakeups.hpp"

#include <fmt/format.h>
#include <unistd.h>

#include <array>
#include <cstring>

namespace rowq::detail::workflow {

namespace {

// Wake-ups that are due at once do not depend on their writer's clock. Promises come first, so that an
// event does not queue behind the rechecks of a large push.
constexpr std::int64_t promise_due_us = 0, recheck_due_us = 1;

// Ids increase with time. Most are discarded when subjects share a row, so they take no entropy of their own.
std::string next_wakeup_id(const Store& store) {
    thread_local pid_t process = 0; // a forked child needs its own random part
    thread_local std::array<std::uint64_t, 2> random{};
    if (const pid_t present = getpid(); process != present) {
        std::memcpy(random.data(), generate_uuid().data(), sizeof random);
        process = present;
    }
    return fmt::format("{:x}-{:x}", store.next_serial(), random.back());
}

void add_wakeup(Store& store, std::int64_t due_us, std::string subject, Effects& effects) {
    const auto& sql = store.statements();
    if (!sql::can_wait(sql.table())) return;
    const sql::Wakeup wakeup{due_us, next_wakeup_id(store), {std::move(subject)}};
    effects.push_back({{}, sql::wakeup_values(wakeup), sql.add_wakeup, true});
}

} // namespace

void wake_waiters(Store& store, const std::string& promise_owner, Effects& effects) {
    add_wakeup(store, promise_due_us, promise_owner, effects);
}

void recheck_job(
    Store& store, const std::string& job, Effects& effects, std::optional<Timestamp> at) {
    add_wakeup(
        store, at ? at->time_since_epoch().count() : recheck_due_us, owner::of(recheck_prefix, job),
        effects);
}

// Most jobs finish long before their deadline. Looking earlier keeps their wake-ups from piling up.
void watch_deadline(
    Store& store, const std::string& job, Timestamp deadline, Timestamp now, Effects& effects) {
    const auto at = std::min<Timestamp>(deadline, now + recheck_interval);
    add_wakeup(store, at.time_since_epoch().count(), owner::of(deadline_prefix, job), effects);
}

} // namespace rowq::detail::workflow
