// Decides what the history says about a delivery, and about the delivery before it.
#pragma once

#include "core/engine/consume/deliver/job.hpp"
#include "features/history/log_tail.hpp"
#include "features/history/recorder.hpp"

namespace rowq::detail::history {

// One row of the history in the making: a run, or an event that has happened to an unclaimed job.
class Record final : public consume::DeliveryRecord {
public:
    Record(Recorder& recorder, RunRecord begun, LogTail tail)
        : DeliveryRecord(recorder), run(std::move(begun)), log_tail(std::move(tail)) {}

    void log(std::string_view text) override { log_tail.add(text); }
    [[nodiscard]] std::size_t log_limit() const noexcept override { return log_tail.max_bytes(); }
    [[nodiscard]] std::unique_ptr<DeliveryRecord> copy() const override {
        return std::make_unique<Record>(*this);
    }
    [[nodiscard]] bool finish(const consume::Job& job) noexcept override;
    void settled(const consume::Job& job, const Error* failure) noexcept override;
    void write_as_failed_step(const consume::Job& job, std::string error) override;

    RunRecord run;
    LogTail log_tail;
    bool omits_errors = false; // even the first words of one may quote the job

private:
    [[nodiscard]] Recorder& recorder() const noexcept { return static_cast<Recorder&>(writer()); }
    void set_error(std::string error);
};

// Gives the jobs of a claim their records, unless the history is off.
//
// A crashed worker writes no record, so the next one does, here. That is before the handler starts, because it
// may crash too. Its records also correct the job's crashes(). Sends statements only if a job shows signs of a crash, and ignores their errors.
void begin_records(
    Recorder& recorder, const TableSpec& described, const claim::Queue& queue,
    const consume::JobList& claimed);

// Whether the attempt before this one has left no outcome and has no record. `records` are the job's, newest first.
// `never_failed`: its row would show a failure, and shows none.
[[nodiscard]] bool has_unrecorded_crash(
    const Content& job, std::span<const sql::StoredRun> records, bool never_failed);

// See ScheduledJob::crashes(). Empty if the records do not tell. They are the job's, newest first.
[[nodiscard]] std::optional<int> count_crashes(
    const Content& job, std::span<const sql::StoredRun> records, bool has_just_crashed);

} // namespace rowq::detail::history
