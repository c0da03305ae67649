// Collects what Admin::explain() could not check.
#pragma once

#include <rowq/error.hpp>

#include <algorithm>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace rowq::detail::admin {

class ExplainNotes {
public:
    // Ignores a note that has been added before.
    void add(std::string note) {
        if (std::ranges::find(notes_, note) == notes_.end()) notes_.push_back(std::move(note));
    }

    // Runs an optional check, and turns its failure into a note. `goal` completes "Could not ...".
    template <class Check>
    void attempt(std::string_view goal, const Check& check) {
        try {
            check();
        } catch (const Error& error) {
            if (error.code() == ErrorCode::closed) throw;
            std::string reason = error.what(); // may quote stored text; backticks mark commands
            std::ranges::replace(reason, '`', '\'');
            add(std::string("Could not ").append(goal).append(": ").append(reason));
        }
    }

    [[nodiscard]] std::vector<std::string> take() { return std::move(notes_); }

private:
    std::vector<std::string> notes_;
};

} // namespace rowq::detail::admin
