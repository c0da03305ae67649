// Decides what the history says about a delivery, and about the delivery before it.
#pragma once

#include "core/engine/consume/job.hpp"

namespace rowq::detail::consume {

// These two need a job that has a record, and whose claim has been taken.
// Completes the record from the job's decision. Returns it if it must commit with the settlement.
[[nodiscard]] std::shared_ptr<history::Record> finish_record(Job& job) noexcept;
// Passes the record to the backlog, unless the settlement has committed it. `failure` is null on success.
void complete_record(Job& job, const Error* failure) noexcept;

// Writes a record for a failed attempt of a step, after which the run goes on. Needs a job that has a record.
void record_failed_step(const Job& job, std::string error);

// A crashed worker writes no record, so the next one does. It does so before the handler starts, because it may
// crash too. Sends statements only if a job shows signs of a crash, and ignores their errors.
void record_crashes(const claim::Queue& queue, const JobList& claimed);

// Whether the attempt before this one has left no outcome and has no record. `records` are the job's, newest first.
// `never_failed`: its row would show a failure, and shows none.
[[nodiscard]] bool has_unrecorded_crash(
    const Content& job, std::span<const sql::StoredRun> records, bool never_failed);

} // namespace rowq::detail::consume
