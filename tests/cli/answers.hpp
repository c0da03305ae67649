// Edits the output of `rowq adopt` as a person would.
#pragma once

#include <map>
#include <sstream>
#include <string>

namespace rowq::test {

// TOML lines by the subject of their question. An empty one lets rowq ignore the column.
using Answers = std::map<std::string, std::string>;

// Replaces each question by its line in `answers`, or else by the answer that is marked as likely.
[[nodiscard]] inline std::string answered(const std::string& toml, const Answers& answers = {}) {
    std::istringstream lines(toml);
    std::string result, subject;
    for (std::string line; std::getline(lines, line); result += line + "\n") {
        if (line.starts_with("question.")) {
            subject = line.substr(9, line.find(' ') - 9);
            line = answers.contains(subject) ? answers.at(subject) : "";
        } else if (line.ends_with("# likely") && !answers.contains(subject)) {
            line.erase(0, 2);
            if (const auto at = line.find("lease = ?"); at != std::string::npos)
                line.replace(at + 8, 1, "'1h'");
        }
    }
    return result;
}

} // namespace rowq::test
