// What holds the job back in its queue: an operator, a limit or the order.
#include "core/foundation/base/value_conversions.hpp"
#include "operations/admin/explain/situation.hpp"
#include "operations/admin/pauses.hpp"

#include <rowq/internal/text.hpp>

#include <fmt/format.h>

#include <algorithm>

namespace rowq::detail::admin {

namespace {

Reason pause_reason(
    const Situation& at, std::string code, const std::string& subject, const Pause& pause) {
    const auto resume = at.command(
        "resume" + (pause.queue ? at.queue_option() : "") +
        (pause.partition_key ? " --partition-key " + shell_word(*pause.partition_key) : ""));
    const auto until =
        pause.until ? time_in_seconds(std::chrono::ceil<std::chrono::seconds>(*pause.until)) : "";
    return {
        std::move(code),
        fmt::format(
            "{} has been paused for {}{}{}.", subject, rounded_duration(at.facts.now - pause.since),
            pause.by_handler ? ", at the request of a handler" : "",
            pause.until ? ". The pause ends in " + rounded_duration(*pause.until - at.facts.now)
                        : ""),
        fmt::format("{} {}.", pause.until ? "Wait, or run" : "Run", resume),
        known_facts({{"since", time_in_seconds(pause.since)}, {"until", until}})};
}

} // namespace

void add_cancel_request(const Situation& at, Reasons& reasons) {
    if (std::ranges::count(at.facts.live.cancel_requests, at.facts.id) == 0) return;
    reasons.push_back(
        {"cancel_requested",
         "An operator has asked to cancel or delete the job, so it will not start again.",
         "Wait: a worker completes the request once the job's handler and locks have let go."});
}

void add_pause(const Situation& at, Reasons& reasons) {
    const auto* pause = at.facts.live.pause_of(at.job().queue);
    if (pause == nullptr) {
        const auto is_paused = [](const Subscriber& one) {
            const auto& [process, subscription] = one;
            return subscription->paused;
        };
        if (at.subscribers.empty() || !std::ranges::all_of(at.subscribers, is_paused)) return;
        reasons.push_back(
            {"paused",
             fmt::format(
                 "The workers of {} keep to a pause that the control tables do not show.",
                 at.queue_phrase()),
             fmt::format(
                 "If it has just been resumed or a dump is being restored, wait. Otherwise run {}, "
                 "without a queue if the whole table was paused.",
                 at.command("resume" + at.queue_option()))});
        return;
    }
    reasons.push_back(
        pause_reason(at, "paused", pause->queue ? "Queue " + *pause->queue : "The table", *pause));
}

void add_key_pause(const Situation& at, Reasons& reasons) {
    const auto* pause = longest_pause(at.facts.key_pauses, at.job().queue);
    if (pause == nullptr) return;
    const auto& key = pause->partition_key.value();
    reasons.push_back(pause_reason(at, "key_paused", "Partition key " + key, *pause));
    reasons.back().evidence.emplace_back("partition_key", key);
}

void add_limit(const Situation& at, Reasons& reasons, const ReachedLimit& reached) {
    const Limit& limit = reached.limit;
    const auto key =
        limit.per_partition_key ? as_text(at.facts.columns.partition_key).value_or("") : "";
    const auto subject = limit.per_partition_key
                             ? fmt::format(
                                   "partition key {} of {}{}", key, at.queue_phrase(),
                                   limit.partition_key ? ", by its own limit," : "")
                             : at.queue_phrase();
    const auto fix = [&](std::string_view option) {
        return fmt::format(
            "Wait, or raise the limit with {}{}.",
            at.command(fmt::format(
                "limit{}{} {}", at.queue_option(),
                limit.partition_key       ? " --partition-key " + shell_word(key)
                : limit.per_partition_key ? " --per-partition-key"
                                          : "",
                option)),
            limit.per_partition_key && !limit.partition_key
                ? ", or for this key alone with --partition-key " + shell_word(key)
                : "");
    };
    if (limit.concurrency && reached.slots_in_use)
        reasons.push_back(
            {"concurrency_limited",
             fmt::format(
                 "Concurrency limit reached: {} may run {} at once.", subject,
                 *limit.concurrency == 1 ? "1 job" : fmt::format("{} jobs", *limit.concurrency)),
             fix("--concurrency N"),
             known_facts(
                 {{"concurrency", std::to_string(*limit.concurrency)},
                  {"slots_in_use", std::to_string(*reached.slots_in_use)},
                  {"partition_key", key}})});
    if (!limit.rate || !reached.next_token) return;
    const auto until =
        time_in_seconds(std::chrono::ceil<std::chrono::seconds>(*reached.next_token));
    reasons.push_back(
        {"rate_limited",
         fmt::format(
             "Rate limited until {}: {} may start jobs at {}.", until, subject,
             to_string(*limit.rate)),
         fix("--rate N/DUR"),
         known_facts(
             {{"until", until},
              {"rate", to_string(*limit.rate)},
              {"burst", std::to_string(limit.rate->effective_burst())},
              {"partition_key", key}})});
}

void add_fifo_head(const Situation& at, Reasons& reasons) {
    if (!at.facts.fifo_head) return;
    const auto& [head, group, order] = *at.facts.fifo_head;
    const Id& id = head.id.value();
    std::string state(to_string(head.state));
    auto fix = fmt::format("Wait for that job, or see {}.", at.command("explain", id));
    if (sql::base_state(head.state) == JobState::dead) {
        fix = fmt::format(
            "Run the head again with {}, or continue without it with {}.",
            at.command("redrive", id), at.command("delete", id));
    } else if (sql::base_state(head.state) == JobState::scheduled) {
        const bool failed = head.attempt ? *head.attempt > 1 : head.last_error.has_value();
        state = fmt::format(
            "{} for another {}", failed ? "backing off" : "scheduled",
            rounded_duration(head.due_at.value_or(at.facts.now) - at.facts.now));
        fix = fmt::format("Wait, or run the head now with {}.", at.command("retry", id));
    }
    reasons.push_back(
        {"behind_fifo_head",
         fmt::format(
             "FIFO group {} waits for its head, job {}, which is {}.", group, rowq::to_string(id),
             state),
         std::move(fix),
         known_facts(
             {{"FIFO group", group},
              {"order", std::string(to_string(order))},
              {"head_state", std::string(to_string(head.state))},
              {"head_error", head.last_error.value_or("")}}),
         id});
}

void add_jobs_ahead(const Situation& at, Reasons& reasons) {
    const auto& ahead = at.facts.ahead;
    // Saying that a FIFO group's head is ahead would add nothing.
    if (at.job().state != JobState::due || ahead.value <= (at.facts.fifo_head ? 1 : 0)) return;
    std::string line = at.facts.fifo_head ? "in its FIFO group" : "in " + at.queue_phrase();
    if (at.facts.keys_take_turns) {
        const auto key = as_text(at.facts.columns.partition_key);
        line = fmt::format(
            "among those {}, which take turns with the other keys of {}",
            key ? "of partition key " + *key : "without a partition key", at.queue_phrase());
    }
    reasons.push_back(
        {"jobs_ahead",
         fmt::format(
             "{}{} {} ahead of it {}.", ahead.accuracy == Count::Accuracy::exact ? "" : "At least ",
             ahead.value, ahead.value == 1 ? "job is" : "jobs are", line),
         fmt::format("Wait. {} shows whether the backlog shrinks.", at.command("stats --watch")),
         {{"ahead", to_string(ahead)}}});
}

} // namespace rowq::detail::admin
