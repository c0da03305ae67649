// Converts the results of rowq::Admin to the JSON of `--json` and of the HTTP API.
#pragma once

#include <rowq/admin.hpp>
#include <rowq/limit.hpp>

#include <nlohmann/json_fwd.hpp>

namespace rowq::dashboard {

// Fields without a value are left out. Times are UTC text, as from time_text().
class AdminJson {
public:
    // The HTTP API writes integer ids and columns as strings, because JavaScript would round them.
    enum class Integers { as_numbers, as_strings };

    explicit AdminJson(Integers integers = Integers::as_numbers) noexcept : integers_(integers) {}

    [[nodiscard]] nlohmann::json id(const Id& id) const;
    [[nodiscard]] nlohmann::json of(const JobInfo& job) const; // without the failure history
    [[nodiscard]] nlohmann::json of(const JobDetails& details) const;
    [[nodiscard]] nlohmann::json of(const RunRecord& run) const;
    [[nodiscard]] nlohmann::json of(const EraseReport& report) const;
    [[nodiscard]] nlohmann::json of(const PushResult& pushed) const;
    [[nodiscard]] nlohmann::json of(const ErrorGroup& group) const;
    [[nodiscard]] nlohmann::json of(const WorkerInfo& worker) const;
    [[nodiscard]] nlohmann::json of(const WorkerProblem& problem) const;
    [[nodiscard]] nlohmann::json of(const Explanation& explanation) const;
    [[nodiscard]] nlohmann::json of(const JobResult& result) const;
    [[nodiscard]] nlohmann::json of(const JobWorkflow& workflow) const;
    [[nodiscard]] static nlohmann::json of(const JobGroupStatus& group);
    [[nodiscard]] static nlohmann::json of(const JobGroupDetails& details);
    [[nodiscard]] static nlohmann::json of(const CancelCounts& result);
    // Inexact counts are listed under "accuracy", as in {"due": "at_least"}.
    [[nodiscard]] static nlohmann::json of(const QueueStats& queue, Timestamp now);
    [[nodiscard]] static nlohmann::json of(const KeyStats& key);
    [[nodiscard]] static nlohmann::json of(const Activity& activity);
    [[nodiscard]] static nlohmann::json of(const RunStats& stats);
    [[nodiscard]] static nlohmann::json of(const HistorySettings& settings);
    [[nodiscard]] static nlohmann::json of(const RecordedFailure& failure);
    [[nodiscard]] static nlohmann::json of(const ScheduleInfo& info);
    [[nodiscard]] static nlohmann::json of(const TableInfo& table);
    [[nodiscard]] static nlohmann::json of(const DoctorReport& report);

private:
    [[nodiscard]] nlohmann::json column(const Value& value) const;

    Integers integers_;
};

[[nodiscard]] nlohmann::json limit_json(const Limit& limit);
[[nodiscard]] nlohmann::json limit_json(const LimitStatus& status);

// "2026-11-30 15:04:05.123456Z"
[[nodiscard]] std::string time_text(Timestamp time);
// A column's value for people. Writes binary data in hexadecimal, as PostgreSQL does.
[[nodiscard]] std::string value_text(const Value& value);

} // namespace rowq::dashboard
