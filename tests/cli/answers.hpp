// Edits the output of `rowq adopt` as a person would.
#pragma once

#include <map>
#include <sstream>
#include <string>
#include <utility>

namespace rowq::test {

// By the subject of each question, the key of the offered answer to choose, such as "due_at", or
// a TOML line of one's own.
using Answers = std::map<std::string, std::string>;

// Replaces each question by its answer. rowq ignores the columns of the other questions.
[[nodiscard]] inline std::string answered(const std::string& toml, const Answers& answers = {}) {
    std::istringstream lines(toml);
    std::string result, chosen;
    for (std::string line; std::getline(lines, line); result += line + "\n") {
        if (line.starts_with("question.")) {
            const auto subject = line.substr(9, line.find(' ') - 9);
            chosen = answers.contains(subject) ? answers.at(subject) : "";
            line = chosen.find('=') == std::string::npos ? "" : std::exchange(chosen, "");
        } else if (!chosen.empty() && line.starts_with("# " + chosen + " = ")) {
            chosen.clear();
            line.erase(0, 2);
            if (const auto at = line.find("lease = ?"); at != std::string::npos)
                line.replace(at + 8, 1, "'1h'");
        }
    }
    return result;
}

} // namespace rowq::test
