// Combines findings into one Error.
#include "core/engine/preflight/findings.hpp"

namespace rowq::detail::preflight {

void throw_errors(Findings findings) {
    std::erase_if(findings, [](const Finding& f) { return f.severity != Severity::error; });
    if (findings.empty()) return;
    const Finding& first = findings.front();
    if (findings.size() == 1) throw Error(first.code, first.text(), first.details);
    std::string text = std::to_string(findings.size()) + " problems:";
    int number = 0;
    for (const auto& finding : findings) {
        const Error error(finding.code, finding.text(), finding.details);
        text.append(" (").append(std::to_string(++number)).append(") ").append(error.what());
    }
    auto details = first.details;
    details.server_text = details.sqlstate = ""; // already part of `text`
    throw Error(first.code, text, std::move(details));
}

} // namespace rowq::detail::preflight
