// A handler may log without end, so a run keeps only the end of its log.
#pragma once

#include <rowq/internal/database.hpp>
#include <rowq/internal/text.hpp>

#include <string>

namespace rowq::detail::history {

// Not thread safe.
class LogTail {
public:
    explicit LogTail(std::size_t max_bytes = 0) noexcept : max_bytes_(max_bytes) {}

    [[nodiscard]] std::size_t max_bytes() const noexcept { return max_bytes_; }

    void add(std::string_view line) {
        if (max_bytes_ == 0) return;
        const std::size_t kept = max_bytes_ + 1; // the extra byte shows that there was more
        text_ += line;
        if (!line.ends_with('\n')) text_ += '\n';
        if (text_.size() <= 2 * kept) return;
        const auto masked = mask_passwords(text_);
        text_ = masked.substr(masked.size() - std::min(masked.size(), kept));
    }

    // A log that was cut starts with the line "...", and then with a whole line if one fits. A part of a
    // line might show a secret without the name by which redaction finds it.
    [[nodiscard]] std::string text() const {
        const auto masked = mask_passwords(text_);
        if (masked.size() <= max_bytes_) return printable(masked);
        auto tail = std::string_view(masked).substr(masked.size() - max_bytes_ - 1);
        const auto first_line = tail.find('\n') + 1;
        tail.remove_prefix(first_line < tail.size() ? first_line : 1);
        return "...\n" + printable(tail);
    }

private:
    std::size_t max_bytes_;
    std::string text_;
};

} // namespace rowq::detail::history
