// Reads the history of runs, and changes its settings.
#pragma once

#include "features/history/recorder.hpp"
#include "operations/admin/source.hpp"

namespace rowq::detail::admin {

// See the methods of Admin. The first two throw `schema` if rowq_history is missing or unreadable.
[[nodiscard]] RunPage read_history(const Target& target, const RunQuery& query);
[[nodiscard]] RunStatsReport run_stats(const Target& target, const RunStatsQuery& query);
[[nodiscard]] std::vector<HistorySettings> history_settings(const Target& target);
void set_history(const Target& target, const HistorySettings& changes);
void reset_history(const Target& target, const std::string& queue);

// For an operator's action. It records nothing if the control tables cannot be used.
[[nodiscard]] std::shared_ptr<history::Recorder> recorder_for(const Target& target);

} // namespace rowq::detail::admin
