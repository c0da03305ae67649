// Progress and result output for commands that change many rows.
#pragma once

#include "admin/purge_redrive.hpp"
#include "common.hpp"

#include <functional>
#include <string>

namespace rowq::cli {

// Runs `work`, then prints and returns its row count. `word` labels the count: "12 deleted" or
// {"deleted":12}. Shows progress meanwhile if standard error is a terminal.
std::int64_t count_rows(
    const Globals& globals, const std::string& word,
    const std::function<std::int64_t(const detail::admin::Progress&)>& work);

} // namespace rowq::cli
