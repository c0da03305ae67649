// Chooses the record from which a job is pushed again, for the CLI, the dashboard and Python alike.
#include <rowq/admin.hpp>
#include <rowq/error.hpp>
#include <rowq/internal/text.hpp>

#include <fmt/format.h>

namespace rowq {

PushResult push_again(Broker& broker, const AnyTable& table, const Id& job) {
    const Admin jobs(broker, table);
    const auto name = fmt::format("job {} of {}", shell_word(to_string(job)), table.name());
    if (const auto row = jobs.show(job); row && !is_finished(row->job.state))
        throw Error(
            ErrorCode::invalid_config,
            fmt::format(
                "{} is {}, so it would run twice: wait until it has finished, or cancel it", name,
                to_string(row->job.state)));
    const auto runs = jobs.history({.filter = {.job = job}, .limit = 1}).runs;
    if (runs.empty())
        throw Error(
            ErrorCode::not_found,
            fmt::format("the history has no record of {}: push a new job instead", name));
    return push_again(broker, table, runs.front());
}

} // namespace rowq
