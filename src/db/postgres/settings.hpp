// What rowq sets in a session of PostgreSQL, and why.
#pragma once

#include "db/call.hpp"

#include <string>
#include <string_view>
#include <vector>

namespace rowq::detail::db {

// For a session of our own. `checked`: the server looks every few seconds whether we are still there while it works for us, so that a
// statement that was given up does not go on for hours. Servers before 14 and on some systems cannot.
[[nodiscard]] std::string session_settings(bool checked);

// For a session that is shared with others between transactions: the few that a proxy carries along with each client. The rest is set at the
// beginning of each transaction and ends with it, so that others never meet it.
[[nodiscard]] const std::string& carried_settings();
[[nodiscard]] const std::string& transaction_settings();

// Have what follows in the transaction planned as PostgreSQL does by itself. None is a query, behind which a transaction's isolation could not be set any more.
[[nodiscard]] std::vector<Query> usual_planner();

// The settings that session_settings() has in addition to carried_settings().
[[nodiscard]] std::vector<std::string_view> unpooled_setting_names();

// A custom setting that usual_planner() overrides with SET LOCAL. If it has its session value
// again, the handler has ended the transaction, even if it has since begun another.
inline constexpr std::string_view transaction_marker = "rowq.transaction";
inline constexpr std::string_view marker_outside = "none";

} // namespace rowq::detail::db
