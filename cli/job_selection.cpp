#include "job_selection.hpp"

#include "global_options.hpp"

#include <rowq/error.hpp>

#include <set>

namespace rowq::cli {

void JobSelection::add_filters(CLI::App& command, const std::vector<std::string>& states) {

    command.add_option("--state", state, "Only jobs in this state")->check(CLI::IsMember(states));
    command.add_option("--queue", queue, "Only jobs in this queue. Default: all queues");
    command.add_option("--kind", kind, "Only jobs of this kind");
    command.add_option("--partition-key", partition_key, "Only jobs with this partition key");
    command.add_option("--error", error, "Only jobs whose last error is exactly this text");
    command.add_option(
        "--search", search,
        "Only jobs with this text in the payload or last error;\nA to Z match in either case");
    command.add_option(
        "--fingerprint", fingerprint,
        "Only the jobs of these error groups or variants, as in A,B; see rowq errors");
    for (const char* name :
         {"--state", "--queue", "--kind", "--partition-key", "--error", "--search",
          "--fingerprint"})
        command.get_option(name)->group("Filters");
}

void JobSelection::add_ids(CLI::App& command) {
    auto* named = command.add_option("ids", ids, "The ids of the jobs");
    auto* every = command.add_flag("--all", all, "All jobs that the command applies to");
    named->excludes(every);
    for (const char* name :
         {"--state", "--queue", "--kind", "--partition-key", "--error", "--search", "--fingerprint",
          "--limit"}) {
        if (auto* option = command.get_option_no_throw(name)) named->excludes(option);
    }
}

void JobSelection::require_any() const {
    if (ids.empty() && state.empty() && !queue && !kind && !partition_key && !error && !search &&
        !fingerprint && !all)
        throw UsageError("no jobs are selected: give ids, a filter such as --queue, or --all");
}

std::vector<Id> JobSelection::distinct_ids() const {
    std::vector<Id> distinct;
    std::set<std::string> seen;
    for (const auto& id : ids) {
        if (seen.insert(id).second) distinct.emplace_back(id);
    }
    return distinct;
}

JobFilter JobSelection::filter() const {
    const auto named = ids.empty() ? JobIds::any() : distinct_ids();
    return {parse_job_state(state), queue, named, error, search, kind, fingerprint, all,
            partition_key};
}

void blame_arguments(const std::function<void()>& command) try {
    command();
} catch (const Error& error) {
    if (error.code() == ErrorCode::invalid_config) throw UsageError(error.what());
    throw;
}

} // namespace rowq::cli
