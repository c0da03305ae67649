// Checks the partition keys that are held up, and the limits that apply to nothing.
#include "operations/admin/doctor/examination.hpp"
#include "operations/admin/explain/explain.hpp"
#include "operations/admin/held_keys.hpp"
#include "operations/admin/limits.hpp"
#include "operations/admin/pauses.hpp"

#include <rowq/internal/similar_name.hpp>
#include <rowq/internal/text.hpp>

#include <fmt/format.h>

#include <set>

namespace rowq::detail::admin {

namespace {

Finding held_key(const std::string& queue, Evidence facts, std::string fix) {
    return {
        "key_held_up", Severity::warning,
        "the jobs of a partition key have been held up for more than a day",
        about_queue(queue, std::move(facts)), std::move(fix)};
}

// An operator's pause is deliberate, but easily forgotten. One that handlers renew for a day shows an endpoint
// that does not recover.
void report_key_pause(Examination& exam, const Pause& pause) {
    const auto queue = pause.queue.value_or("");
    const auto& key = pause.partition_key.value();
    const auto age = exam.target().now - pause.since;
    const auto options =
        queue_option(queue) + " --partition-key " + shell_word(key) + table_option(exam);
    if (!pause.by_handler)
        exam.add_example(
            {"key_paused", Severity::info, "a partition key is paused",
             about_queue(queue, {{"key", key}, {"paused for", age_text(age)}}),
             "rowq resume" + options});
    else if (age > long_hold)
        exam.add_example(held_key(
            queue, {{"key", key}, {"paused by handlers for", age_text(age)}},
            "find out why its handlers keep asking for a pause; see rowq ls" + options));
}

void report_oldest_held_job(Examination& exam, const JobTables& tables, const std::string& queue) {
    const auto jobs = HeldJobCounter(tables, false).split(queue, false);
    const bool is_old =
        jobs && jobs->held.oldest && *jobs->held.oldest < exam.target().now - long_hold;
    const auto job = is_old && jobs->held.oldest_job
                         ? find_job_summary(tables, *jobs->held.oldest_job)
                         : std::nullopt;
    if (!job || !job->partition_key) return;
    const auto id = rowq::to_string(job->id.value());
    exam.add_example(held_key(
        queue,
        {{"key", *job->partition_key},
         {"job", id},
         {"due for", age_text(exam.target().now - jobs->held.oldest.value_or(exam.target().now))}},
        fmt::format(
            "see rowq explain{0} {1}, and rowq stats --keys{0} for other keys", table_option(exam),
            shell_operand(id))));
}

} // namespace

void check_keys(Examination& exam) {
    if (!exam.target().table.keyed()) return;
    for (const auto& pause : read_key_pauses(exam.database(), exam.target().table))
        report_key_pause(exam, pause);
    for (const auto& queue : exam.stats().queues) {
        if (queue.oldest_held && *queue.oldest_held < exam.target().now - long_hold)
            report_oldest_held_job(exam, JobTables(exam.target()), queue.queue);
    }
}

// A queue may be idle and have no worker at the moment, so only a similar name makes this a warning.
void check_limits(Examination& exam) {
    if (!exam.live().available || exam.stats().more_queues) return;
    std::set<std::string> limited, in_use;
    for (const auto& status : LimitReader(exam.database(), exam.target().table).list())
        limited.insert(status.limit.queue);
    for (const auto& queue : exam.stats().queues) in_use.insert(queue.queue);
    for (const auto& queue : limited) {
        if (in_use.contains(queue)) continue;
        auto similar = similar_name(queue, in_use);
        if (limited.contains(similar)) similar.clear();
        auto evidence = about_queue(queue, {});
        if (!similar.empty()) evidence.emplace_back("similar queue without a limit", similar);
        exam.add_example(
            {"limit_unused", similar.empty() ? Severity::info : Severity::warning,
             "a limit names a queue that has neither jobs nor workers", evidence,
             fmt::format(
                 "if the name is wrong, correct its declaration, and run rowq limit --delete{}{}",
                 queue_option(queue), table_option(exam))});
    }
}

} // namespace rowq::detail::admin
