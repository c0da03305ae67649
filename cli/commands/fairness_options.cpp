#include "commands/fairness_options.hpp"

#include "base/value_conversions.hpp"

#include <rowq/subscription.hpp>

#include <fmt/format.h>

#include <string>
#include <string_view>
#include <vector>

namespace rowq::cli {

namespace {

// Splits at the last "=", because the key may contain one.
void add_key_weight(WorkOptions& options, std::string_view given) {
    const auto equals = given.rfind('=');
    const auto weight = equals == std::string_view::npos
                            ? std::nullopt
                            : detail::parse_number<int>(given.substr(equals + 1));
    if (!weight || *weight < 1 || *weight > detail::max_key_weight)
        throw UsageError(fmt::format(
            "--key-weight {}: write KEY=N, with N from 1 to {}", given, detail::max_key_weight));
    if (!options.key_weights.emplace(given.substr(0, equals), *weight).second)
        throw UsageError(fmt::format("--key-weight {}: this key already has a weight", given));
}

} // namespace

void add_fairness_options(CLI::App& work, CLI::Option& handler, WorkOptions& options) {
    auto* fair = work.add_flag("--fair", options.fair, "Take jobs from the partition keys in turn")
                     ->needs(&handler);
    work.add_option_function<std::vector<std::string>>(
            "--key-weight",
            [&options](const std::vector<std::string>& all) {
                for (const auto& given : all) add_key_weight(options, given);
            },
            "KEY=N: this partition key starts N jobs per turn; repeatable. Default: 1")
        ->allow_extra_args(false)
        ->needs(fair);
}

} // namespace rowq::cli
