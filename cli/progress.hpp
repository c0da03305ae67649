// Progress and result output for commands that change many rows.
#pragma once

#include "admin/purge_redrive.hpp"
#include "global_options.hpp"

#include <functional>
#include <string>

namespace rowq::cli {

// Runs `work`, then prints and returns its row count. `label` labels the count: "12 deleted" or
// {"deleted":12}. Shows progress meanwhile if standard error is a terminal. --quiet suppresses
// everything except JSON.
std::int64_t run_with_progress(
    const GlobalOptions& globals, const std::string& label,
    const std::function<std::int64_t(const detail::admin::Progress&)>& work);

} // namespace rowq::cli
