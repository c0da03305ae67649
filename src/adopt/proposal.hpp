// The table description that `rowq adopt` proposes, and its TOML and C++ forms.
#pragma once

#include <nlohmann/json.hpp>

#include <string>
#include <vector>

namespace rowq::detail::adopt {

// One key of a [[table]].
struct Setting {
    std::string key;
    nlohmann::ordered_json value; // has the same structure as the TOML value
    std::string comment = {};     // what the setting does
    std::string guess = {};       // what the user must check; empty if nothing was guessed
    bool generated = false;       // the database fills the column; TOML need not say so
};

struct Proposal {
    std::string table;
    std::string framework = {}; // such as "Laravel"; empty if none was recognized
    std::vector<Setting> settings = {};
    std::vector<std::string> notes = {};
    std::vector<std::string> indexes = {}; // DDL of the missing indexes
};

// In both forms, everything but the description itself is a comment.
[[nodiscard]] std::string format_toml(const Proposal& proposal);
[[nodiscard]] std::string format_cpp(const Proposal& proposal);

} // namespace rowq::detail::adopt
