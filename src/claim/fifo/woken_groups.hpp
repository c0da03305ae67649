// Fifo, all groups: where alone a row may have come since a look at all groups found none to claim.
#pragma once

#include <cstddef>
#include <deque>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>

namespace rowq::detail::claim {

// A look at all groups costs the more the more there are, and on PostgreSQL, while a long transaction keeps deleted rows in the index, the more rows have
// been worked off since. Where one push is all that has happened, its group is all that needs a look. Safe to use from any thread.
class WokenGroups {
public:
    // A row may have come to this group, or its turn; empty: to any.
    void woken(std::string_view group) noexcept;

    // The next group to look at. None: all are to be looked at.
    [[nodiscard]] std::optional<std::string> next();

    // Whether there is more to look at than what has been.
    [[nodiscard]] bool more() const;

    // A look at all groups, as long as it lives. Unless it ended without a row, the next one looks at all of them, too.
    class Round {
    public:
        explicit Round(WokenGroups& groups);
        ~Round() {
            if (!found_none_) groups_.woken("");
        }
        Round(const Round&) = delete;
        Round& operator=(const Round&) = delete;
        void found_none() noexcept { found_none_ = true; }

    private:
        WokenGroups& groups_;
        bool found_none_ = false;
    };

private:
    static constexpr std::size_t max_names = 64; // for more, a look at all is worth its price

    mutable std::mutex mutex_;
    std::deque<std::string> names_; // each once, in the order in which they came
    bool any_ = true;
};

} // namespace rowq::detail::claim
