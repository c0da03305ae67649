// While a dump is restored, tables lose their rows, and then get older ones back. That must not end a
// pause or a limit. So ending one keeps its row, and a process lifts it only for a row that says so and
// is newer than the one by which it was in effect.
#pragma once

#include <algorithm>
#include <cstdint>
#include <map>
#include <optional>
#include <utility>
#include <vector>

namespace rowq::detail::control {

// The restrictions of one kind that are in effect. Does no I/O, and is not thread safe.
template <class Key, class Restriction>
class LastKnown {
public:
    struct Row {
        std::optional<Restriction> restriction = {}; // empty if it has ended
        std::int64_t changed_ms = 0;
    };
    using Rows = std::map<Key, Row>;

    // Takes a reading of all rows. Returns the restrictions that have just lost their rows, and stay in effect.
    std::vector<Restriction> update(const Rows& rows) {
        for (const auto& [key, row] : rows) {
            const auto known = entries_.find(key);
            const auto before = known == entries_.end() ? 0 : known->second.changed_ms;
            if (row.restriction)
                entries_[key] = {*row.restriction, std::max(row.changed_ms, before)};
            else if (row.changed_ms > before)
                entries_.erase(key);
        }
        std::vector<Restriction> lost;
        for (auto& [key, entry] : entries_) {
            const bool has_row = rows.contains(key) && rows.at(key).restriction;
            if (!has_row && std::exchange(entry.has_row, false)) lost.push_back(entry.restriction);
        }
        return lost;
    }

    void end_all() noexcept { entries_.clear(); }

    [[nodiscard]] std::vector<Restriction> in_effect() const { // in the order of their keys
        std::vector<Restriction> all;
        for (const auto& [key, entry] : entries_) all.push_back(entry.restriction);
        return all;
    }

private:
    struct Entry {
        Restriction restriction = {};
        std::int64_t changed_ms = 0;
        bool has_row = true;
    };

    std::map<Key, Entry> entries_;
};

} // namespace rowq::detail::control
