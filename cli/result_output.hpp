// The results of jobs as the CLI prints them.
#pragma once

#include <rowq/workflow.hpp>

#include <sysexits.h>

#include <span>
#include <string>

namespace rowq::cli {

// The exit statuses that tell what has become of a job. A failed job has the status with which a
// command asks for its outcome.
enum JobStatus : std::uint8_t {
    job_done = EX_OK,
    job_not_found = 4,
    job_unavailable = 5,
    job_interrupted = 6,
    job_dropped = 7,
    job_snoozed = 8,
    job_waiting = 9,
    job_dead = EX_DATAERR,
    job_pending = EX_TEMPFAIL,
};

// What a command prints, and how it exits.
struct CommandOutput {
    int status = 0;
    std::string out = {};
    std::string err = {};

    // Returns the status. Replaces control characters if standard output is a terminal.
    [[nodiscard]] int print() const;
};

enum class ResultFormat : std::uint8_t {
    lines, // if there are several values, each ends with a newline
    raw,
    json,
};

// The status is that of the first job that has failed, or else job_pending if one has not ended.
[[nodiscard]] CommandOutput result_output(std::span<const JobResult> results, ResultFormat format);

// Whether the job is done, but its value could not be kept.
[[nodiscard]] bool was_omitted(const JobResult& result);

} // namespace rowq::cli
