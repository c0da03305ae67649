// The table description that `rowq adopt` proposes, and its TOML and C++ forms.
#pragma once

#include <rowq/internal/adopt.hpp>

#include <nlohmann/json.hpp>

#include <string>
#include <vector>

namespace rowq::detail::adopt {

// Has the structure of a TOML value. Null stands for an option that the user has to fill in.
using SettingValue = nlohmann::ordered_json;

// One key of a [[table]].
struct Setting {
    std::string key;
    SettingValue value;
    bool generated = false; // the database fills the column; TOML need not say so

    [[nodiscard]] Setting with(const char* option, const SettingValue& given) const;
    [[nodiscard]] std::string column() const;
};

// See OpenQuestion.
struct Question {
    std::string subject, text, evidence;
    std::vector<Setting> answers = {};
};

struct Proposal {
    std::string table;
    std::vector<Setting> settings = {};
    std::vector<Question> questions = {};
    std::vector<std::string> notes = {};
    std::vector<std::string> indexes = {}; // DDL of the missing indexes
    std::optional<TablePreview> preview = {};
    std::optional<int> max_attempts = {}; // that workers need in place of the default
};

// Finds the setting with this key or with its alternative, such as locked_until for locked_at.
[[nodiscard]] const Setting* find_role(const std::vector<Setting>& settings, std::string_view key);

[[nodiscard]] std::string toml_line(const Setting& setting);

// In both forms, each question adds one line that keeps the description from being used.
[[nodiscard]] std::string format_toml(const Proposal& proposal);
[[nodiscard]] std::string format_cpp(const Proposal& proposal);

} // namespace rowq::detail::adopt
