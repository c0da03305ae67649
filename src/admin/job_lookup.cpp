#include "admin/job_lookup.hpp"

#include "base/json_object.hpp"
#include "base/value_conversions.hpp"
#include "query/bind.hpp"
#include "sql/job_queries.hpp"

#include <nlohmann/json.hpp>

#include <algorithm>

namespace rowq::detail::admin {

namespace {

// Other programs may have written anything to the column, so this skips what it cannot read.
std::vector<RecordedFailure> read_failure_history(const Value& column) {
    std::vector<RecordedFailure> failures;
    const auto history = parse_json(as_text(column).value_or("[]"));
    if (!history || !history->is_array()) return failures;
    for (const auto& entry : *history) {
        if (!entry.contains("message")) continue;
        const auto text = [&](const char* key) {
            return entry.contains(key) && entry[key].is_string() ? entry[key].get<std::string>()
                                                                 : "";
        };
        failures.push_back(
            {std::nullopt, text("time"), text("worker"), text("message"), text("queue")});
        if (entry.contains("attempt")) failures.back().attempt = json_integer(entry["attempt"]);
    }
    return failures;
}

// The attempt column points to the next run once a claim or settlement has counted this one.
std::optional<std::int64_t> shown_attempt(
    const sql::JobView& view, const JobInfo& job, const Value& column) {
    const Table& table = view.t.table;
    const bool dead = job.state == JobState::dead;
    const bool moved = dead && view.has_dead_letters() && job.queue == view.dead_letter_queue;
    const auto stored = as_integer(column);
    if (dead && (moved || !stored) && !job.errors.empty()) return job.errors.back().attempt;
    if (!stored || (dead && !moved)) return stored;
    const bool started = job.state == JobState::running || job.state == JobState::done;
    const bool counted = moved || (started && table.strategy() != ClaimStrategy::row_lock);
    const auto used = std::clamp<std::int64_t>(*stored, 0, INT32_MAX) - table.first_attempt();
    return std::max<std::int64_t>(1, counted ? used : used + 1);
}

JobInfo read_job_info(
    const JobTables& tables, const sql::JobView& view, const sql::Statement& statement,
    std::span<const Value> row) {
    JobInfo job;
    job.id = query::decode_id(statement, row[0]);
    job.queue = as_text(row[1]).value_or("");
    job.state = read_job_state(row[2]).value_or(JobState::other);
    if (job.state != JobState::done && job.state != JobState::dead)
        job.due_at = view.t.table.time(Role::retry_after).decode(row[4]);
    job.payload = as_text(row[5]);
    job.errors = read_failure_history(row[7]);
    if (auto error = as_text(row[6]); error && !error->empty())
        job.last_error = std::move(error);
    else if (!job.errors.empty())
        job.last_error = job.errors.back().message;
    job.attempt = shown_attempt(view, job, row[3]);
    job.worker = as_text(row[8]);
    if (job.id && job.state == JobState::running) {
        const auto& running = tables.live().running;
        if (const auto found = running.find(*job.id); found != running.end())
            job.worker = found->second.worker;
    }
    return job;
}

// Cuts before a UTF-8 character instead of inside it.
void truncate_payload(JobInfo& job, std::size_t bytes) {
    if (!job.payload || job.payload->size() <= bytes) return;
    std::string& payload = *job.payload;
    const auto continues = [&](std::size_t at) {
        return (static_cast<unsigned char>(payload[at]) & 0xC0U) == 0x80U;
    };
    std::size_t size = bytes;
    while (size > 0 && bytes - size < 3 && continues(size)) --size;
    payload.resize(is_utf8(std::string_view(payload).substr(0, size)) ? size : bytes);
    job.payload_truncated = true;
}

} // namespace

std::multimap<Id, JobInfo> read_job_infos(
    const JobTables& tables, const sql::JobView& view, const JobFilter& filter,
    std::size_t payload_bytes) {
    constexpr std::size_t max_bytes = INT32_MAX - 1; // what SUBSTR() accepts
    const std::size_t bytes = std::min(payload_bytes, max_bytes);
    const auto statement = sql::select_jobs(view, filter, bytes == 0 ? 0 : bytes + 1, false);
    const auto result = tables.read(statement);
    std::multimap<Id, JobInfo> jobs;
    for (std::size_t i = 0; i < result.rows(); ++i) {
        auto job = read_job_info(tables, view, statement, result.row(i));
        truncate_payload(job, bytes);
        if (auto id = job.id) jobs.emplace(std::move(*id), std::move(job));
    }
    return jobs;
}

std::optional<JobDetails> find_job(const JobTables& tables, const Id& id) {
    const auto filter = tables.checked({.ids = {id}});
    if (!filter) return std::nullopt;
    for (const auto& view : tables.views()) {
        const auto statement = sql::select_jobs(view, *filter, 0, true);
        auto result = tables.read(statement);
        if (result.rows() == 0) continue;
        JobDetails details{read_job_info(tables, view, statement, result.row(0)), {}};
        std::size_t position = result.columns - view.t.catalog.columns.size();
        for (const auto& column : view.t.catalog.columns) {
            Value value = std::move(result.at(0, position++));
            if (&column == view.t.find(Role::payload)) details.job.payload = as_text(value);
            if (&column == view.t.find(Role::unique_key)) details.unique_key = as_text(value);
            if (&column == view.t.find(Role::id) && view.t.table.has_binary_ids() && details.job.id)
                value = rowq::to_string(*details.job.id);
            details.columns.emplace_back(column.name, std::move(value));
        }
        return details;
    }
    return std::nullopt;
}

} // namespace rowq::detail::admin
