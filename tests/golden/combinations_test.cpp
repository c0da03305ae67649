// Generates docs/reference/combinations.md from the rule table.
#include "core/engine/preflight/rules.hpp"
#include "support/golden_file.hpp"

#include <fmt/format.h>
#include <gtest/gtest.h>

#include <map>

namespace rowq::test { namespace {

TEST(Combinations, the_page_lists_every_rule) {
    using detail::preflight::Rule;
    std::string needs, exclusions;
    std::map<std::string_view, std::string> sections{
        {detail::preflight::trait::distributed_schema.name, ""},
        {detail::preflight::trait::several_writers.name, ""}};
    for (const auto& [trait, kind, other, reason, hint, only_on] : detail::preflight::rules()) {
        if (kind == Rule::Kind::needs)
            needs += fmt::format("| {} | {} |\n", trait.name, other.name);
        else if (sections.contains(other.name))
            sections[other.name] += fmt::format("| {} | {} | {} |\n", trait.name, reason, hint);
        else
            exclusions += fmt::format(
                "| {} | {}{}{} | {} | {} |\n", trait.name, other.name,
                only_on.name.empty() ? "" : ", on ", only_on.name, reason, hint);
    }
    std::string page = R"(# Combining features
<!-- Generated from src/core/engine/preflight/rules.cpp: run the golden tests with ROWQ_UPDATE_GOLDEN=1. -->

A subscription's options work together, except as listed here. These combinations fail with
`invalid_config` before any handler runs.

## Requirements
| feature | needs |
|---|---|
)" + needs + R"(
## Exclusions
| feature | cannot be combined with | because | instead |
|---|---|---|---|
)" + exclusions;
    for (const auto& [name, rows] : sections)
        page += fmt::format(
            "\n## A{}\n| excludes | because | instead |\n|---|---|---|\n{}", name.substr(1), rows);
    expect_golden("../../../docs/reference/combinations.md", page);
}

}} // namespace rowq::test
