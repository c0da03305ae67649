#include "result_output.hpp"

#include "handlers/result_json.hpp"
#include "output.hpp"

#include <rowq/internal/text.hpp>

#include <fmt/format.h>
#include <unistd.h>

namespace rowq::cli {

namespace {

JobStatus exit_status_of(ResultState state) {
    switch (state) {
    case ResultState::done: return job_done;
    case ResultState::pending: return job_pending;
    case ResultState::dropped: return job_dropped;
    case ResultState::dead: return job_dead;
    default: return job_interrupted;
    }
}

std::string why_not_done(const JobResult& result) {
    return printable(on_one_line(fmt::format(
        "rowq: job {} is {}{}{}", to_string(result.id), to_string(result.state),
        result.error.empty() ? "" : ": ", result.error)));
}

} // namespace

int CommandOutput::print() const {
    if (out.empty() || isatty(STDOUT_FILENO) == 0)
        print_bytes(out);
    else
        print_bytes(printable(out) + (out.ends_with('\n') ? "" : "\n"));
    flush_output();
    print_error(err);
    return status;
}

bool was_omitted(const JobResult& result) {
    return result.state == ResultState::done && !result.error.empty();
}

CommandOutput result_output(std::span<const JobResult> results, ResultFormat format) {
    CommandOutput output;
    for (const auto& result : results) {
        const auto text = format == ResultFormat::json ? handlers::result_as_json(result) + '\n'
                                                       : result.value.value_or("");
        output.out += text;
        if (format == ResultFormat::lines && results.size() > 1 && !text.ends_with('\n'))
            output.out += '\n';
        if (result.state == ResultState::done && !was_omitted(result)) continue;
        if (format != ResultFormat::json) output.err += why_not_done(result) + '\n';
        if (output.status == job_done || output.status == job_pending)
            output.status = was_omitted(result) ? job_dead : exit_status_of(result.state);
    }
    return output;
}

} // namespace rowq::cli
