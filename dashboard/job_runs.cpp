#include "dashboard/job_runs.hpp"

#include <rowq/error.hpp>
#include <rowq/internal/text.hpp>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>

namespace rowq::dashboard {

namespace {

// The two times come from different clocks, so they cannot be compared.
bool is_record_of(const RunRecord& run, const RecordedFailure& failure) {
    if (is_reserved_error(failure.message))
        return run.outcome == RunOutcome::cancelled || run.outcome == RunOutcome::expired;
    return is_failure(run.outcome) && failure.attempt.value_or(run.attempt) == run.attempt &&
           (run.error == failure.message || run.worker == failure.worker);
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

} // namespace rowq::dashboard
