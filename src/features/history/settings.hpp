// What the history of one table keeps. Each setting comes from the job's queue, else from the table, else from
// the defaults. No I/O.
#pragma once

#include <rowq/history.hpp>

#include <map>

namespace rowq::detail::history {

struct Settings {
    bool is_on_by_default = false;
    std::map<std::string, HistorySettings, std::less<>> stored = {}; // by queue; "" is the table
    // The table's policies do not apply to the history, which by default then keeps no contents.
    bool has_row_security = false;

    // Has every member set.
    [[nodiscard]] HistorySettings of(std::string_view queue) const;
    // False if the history has never been on. A reset leaves an entry without values.
    [[nodiscard]] bool may_have_records() const noexcept {
        return is_on_by_default || !stored.empty();
    }
};

// Returns `base` with the members that are set in `changes`.
[[nodiscard]] HistorySettings overlaid(HistorySettings base, const HistorySettings& changes);
// Says which value is not allowed. Empty if all are.
[[nodiscard]] std::string problem_with(const HistorySettings& settings);

// The stored form is JSON. Decoding returns nothing for what set_history() cannot have written.
[[nodiscard]] std::string encode_settings(const HistorySettings& settings);
[[nodiscard]] std::optional<HistorySettings> decode_settings(std::string_view text);

} // namespace rowq::detail::history
