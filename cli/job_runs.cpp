#include "job_runs.hpp"

#include "admin_json.hpp"
#include "duration.hpp"
#include "output.hpp"

#include <rowq/error.hpp>
#include <rowq/internal/text.hpp>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>

namespace rowq::cli {

namespace {

// The two times come from different clocks, so they cannot be compared.
bool is_record_of(const RunRecord& run, const RecordedFailure& failure) {
    if (is_reserved_error(failure.message))
        return run.outcome == RunOutcome::cancelled || run.outcome == RunOutcome::expired;
    return is_failure(run.outcome) && failure.attempt.value_or(run.attempt) == run.attempt &&
           (run.error == failure.message || run.worker == failure.worker);
}

void print_run_field(const char* label, std::string_view text) {
    if (text.ends_with('\n')) text.remove_suffix(1);
    if (!text.empty()) print_field(label, run_label_width, text);
}

} // namespace

std::string_view JobRuns::final_state() const {
    using enum RunOutcome;
    // A worker may report these after another has finished the job.
    const auto last = std::ranges::find_if(runs, [](const RunRecord& run) {
        return run.outcome != lost && run.outcome != interrupted && run.outcome != crashed;
    });
    if (last == runs.end()) return "deleted";
    switch (last->outcome) {
    case succeeded: return "done";
    case dropped:
    case dead:
    case cancelled:
    case expired: return to_string(last->outcome);
    default: return "deleted";
    }
}

JobRuns read_job_runs(const Admin& admin, const Id& id, const std::optional<JobDetails>& row) {
    JobRuns past;
    if (row) past.failures = row->job.errors;
    try {
        auto page =
            admin.history({.filter = {.job = row ? row->job.id.value_or(id) : id}, .limit = 50});
        past.runs = std::move(page.runs);
        past.more = !page.next_cursor.empty();
        past.oldest = page.oldest;
    } catch (const Error& error) {
        if (error.code() == ErrorCode::connect || error.connection_lost()) throw;
        past.error = error.what();
    }
    bool has_payload = false;
    for (auto& run : past.runs) {
        if (has_payload) run.payload.reset();
        has_payload = has_payload || run.payload;
        const auto same =
            std::find_if(past.failures.rbegin(), past.failures.rend(), [&](const auto& failure) {
                return is_record_of(run, failure);
            });
        if (same != past.failures.rend()) past.failures.erase(std::prev(same.base()));
    }
    return past;
}

std::string history_extent(
    const Admin& admin, const std::optional<std::string>& queue, std::optional<Timestamp> oldest) {
    auto all = admin.history_settings();
    if (queue) {
        const auto own = std::ranges::find(all, *queue, &HistorySettings::queue);
        all = {own != all.end() ? *own : all.front()};
    }
    std::vector<std::string> off;
    for (const auto& one : all) {
        if (one.enabled == false)
            off.push_back(one.queue.empty() ? "this table" : "queue " + shell_word(one.queue));
    }
    auto text =
        oldest ? "the history goes back to " + format_local_time(*oldest) : "the history is empty";
    if (off.empty()) return text;
    return fmt::format(
        "{}, and is off for {}: see \"rowq history settings --help\"", text, fmt::join(off, ", "));
}

std::vector<RunOutcome> parse_run_outcomes(std::string_view names) {
    std::vector<RunOutcome> outcomes;
    for (std::size_t at = 0; at <= names.size();) {
        const auto name = names.substr(at, names.find(',', at) - at);
        at += name.size() + 1;
        const auto before = outcomes.size();
        std::vector<std::string_view> known;
        for (int number = 0; number <= static_cast<int>(RunOutcome::moved); ++number) {
            const auto outcome = static_cast<RunOutcome>(number);
            known.push_back(to_string(outcome));
            if (name == known.back() || (name == "failures" && is_failure(outcome)))
                outcomes.push_back(outcome);
        }
        if (outcomes.size() == before)
            throw Error(
                ErrorCode::invalid_config, fmt::format(
                                               "{} is not an outcome; write {} or failures",
                                               shell_word(name), fmt::join(known, ", ")));
    }
    return outcomes;
}

std::string run_summary(const RunRecord& run) {
    auto text = fmt::format("{} at {}", to_string(run.outcome), format_local_time(run.ended_at));
    if (run.attempt > 0) text += fmt::format(", attempt {}", run.attempt);
    if (run.wait_time) text += ", waited " + format_duration(*run.wait_time);
    if (run.run_time)
        text += (run.outcome == RunOutcome::crashed ? ", noticed after " : ", ran ") +
                format_duration(*run.run_time);
    if (!run.worker.empty()) text += ", on " + run.worker;
    return printable(on_one_line(text));
}

void print_job_of_run(const RunRecord& run) {
    print_run_field("queue", run.queue);
    print_run_field("kind", run.kind);
    print_run_field("partition", run.partition_key.value_or(""));
    print_run_field("unique", run.unique_key.value_or(""));
    if (run.headers != "{}") print_run_field("headers", run.headers);
    if (run.payload)
        print_run_field("payload", value_text(*run.payload) + (run.payload_truncated ? "..." : ""));
}

void print_run_output(const RunRecord& run) {
    print_run_field(run.outcome == RunOutcome::moved ? "to queue" : "error", run.error);
    print_run_field("log", run.log);
}

} // namespace rowq::cli
