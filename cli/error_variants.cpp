#include "error_variants.hpp"

#include "global_options.hpp"
#include "handlers/standard_streams.hpp"

#include <rowq/internal/text.hpp>

#include <fmt/format.h>

namespace rowq::cli {

std::string variant_lines(const ErrorGroup& group) {
    auto left = group.dead.value + group.retrying.value;
    std::string lines = fmt::format("{:25}  {:>6}  ERROR\n", "VARIANT", "JOBS");
    for (const auto& one : group.variants) {
        lines +=
            fmt::format("{}  {:6}  {}\n", one.fingerprint, one.jobs, shortened(one.summary, 200));
        left -= one.jobs;
    }
    return left > 0 ? lines + fmt::format("{:25}  {:6}  other messages\n", "-", left) : lines;
}

void require_choice_of_variants(
    const Admin& admin, const JobSelection& jobs, std::optional<JobState> state) {
    auto filter = jobs.filter();
    if (!filter.state) filter.state = state;
    const bool has_groups =
        !filter.state || filter.state == JobState::dead || filter.state == JobState::retrying;
    if (!filter.fingerprint || jobs.all || !has_groups) return;
    std::vector<ErrorGroup> groups;
    blame_arguments([&] { groups = admin.error_groups(filter); });
    for (const auto& group : groups) {
        const bool is_whole =
            (*filter.fingerprint + ",").find(group.fingerprint + ",") != std::string::npos;
        if (!is_whole || group.variants.size() < 2) continue;
        handlers::print_error(variant_lines(group));
        throw UsageError(
            "the jobs of this error group have several messages, which may have different causes: pass "
            "the variants that you mean as --fingerprint A,B, or add --all");
    }
}

} // namespace rowq::cli
