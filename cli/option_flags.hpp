// Offers the options that the library declares as flags.
#pragma once

#include <rowq/internal/options.hpp>

#include <CLI/CLI.hpp>

#include <initializer_list>

namespace rowq::cli {

// Adds a flag for each option of these scopes. Parsing puts those that are given into `values`, and
// throws UsageError if one is invalid.
void add_option_flags(
    CLI::App& app, std::initializer_list<Option::Scope> scopes, OptionValues& values);

} // namespace rowq::cli
