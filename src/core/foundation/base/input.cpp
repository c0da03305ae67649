#include <rowq/error.hpp>
#include <rowq/internal/input.hpp>

#include <fcntl.h>
#include <fmt/format.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <string_view>
#include <system_error>
#include <utility>

namespace rowq {

namespace {

constexpr std::size_t input_block_bytes = 65'536;
constexpr std::string_view byte_order_mark = "\xEF\xBB\xBF";

// Call it directly after the system call that has failed.
Error unreadable_input(const std::string& name) {
    const auto reason = std::generic_category().message(errno);
    return {ErrorCode::invalid_config, fmt::format("{} cannot be read: {}", name, reason)};
}

} // namespace

Input::Input(int descriptor, std::string content, std::string name)
    : descriptor_(descriptor), block_(std::move(content)), name_(std::move(name)) {}

Input::~Input() {
    if (descriptor_ >= 0) ::close(descriptor_);
}

Input Input::standard() {
    const std::string name = "standard input";
    const int descriptor = ::fcntl(STDIN_FILENO, F_DUPFD_CLOEXEC, 0);
    if (descriptor < 0) throw unreadable_input(name);
    return {descriptor, {}, name};
}

Input Input::file(const std::string& path, std::string name) {
    const int descriptor = ::open(path.c_str(), O_RDONLY | O_CLOEXEC);
    if (descriptor < 0) throw unreadable_input(name);
    return {descriptor, {}, std::move(name)};
}

Input Input::of(std::string text, std::string name) {
    return {-1, std::move(text), std::move(name)};
}

bool Input::has_unread_bytes() {
    while (position_ == block_.size() && descriptor_ >= 0) {
        block_.resize(input_block_bytes);
        const auto count = ::read(descriptor_, block_.data(), block_.size());
        if (count < 0 && errno != EINTR) throw unreadable_input(name_);
        if (count == 0) ::close(std::exchange(descriptor_, -1));
        block_.resize(count > 0 ? static_cast<std::size_t>(count) : 0);
        position_ = 0;
    }
    return position_ < block_.size();
}

std::string Input::bytes(std::size_t max_bytes) {
    std::string content;
    while (content.size() <= max_bytes && has_unread_bytes()) {
        const auto count = std::min(block_.size() - position_, max_bytes + 1 - content.size());
        content.append(block_, position_, count);
        position_ += count;
    }
    return content;
}

std::string Input::text() {
    auto content = bytes(max_file_bytes);
    if (content.size() > max_file_bytes)
        reject(
            fmt::format("exceeds {} MiB: check that it is the right one", max_file_bytes >> 20U));
    remove_byte_order_mark(content);
    return content;
}

// Any line may have a byte order mark, because the input may be several files in a row.
std::optional<std::string> Input::next_line(std::size_t max_bytes) {
    constexpr std::size_t room_for_marks = 16;
    while (has_unread_bytes()) {
        ++line_number_;
        std::string line;
        bool has_line_feed = false;
        while (!has_line_feed && line.size() <= max_bytes + room_for_marks && has_unread_bytes()) {
            const auto end = std::min(block_.find('\n', position_), block_.size());
            line.append(block_, position_, end - position_);
            has_line_feed = end < block_.size();
            position_ = has_line_feed ? end + 1 : end;
        }
        const bool is_cut = line.size() > max_bytes + room_for_marks;
        remove_byte_order_mark(line);
        line.erase(line.find_last_not_of('\r') + 1);
        if (is_cut || line.size() > max_bytes)
            reject(fmt::format(
                "has a line that exceeds {} MiB: check line {}", max_bytes >> 20U, line_number_));
        if (!has_line_feed && line.find('\r') != std::string::npos)
            reject("has lines that end in a carriage return alone: save it with LF or CR LF");
        if (line.find_first_not_of(" \t") != std::string::npos) return line;
    }
    return std::nullopt;
}

std::vector<std::string> Input::lines() {
    auto whole = of(text(), name_);
    std::vector<std::string> all;
    while (auto line = whole.next_line()) all.push_back(std::move(*line));
    return all;
}

void Input::remove_byte_order_mark(std::string& text) const {
    if (text.starts_with("\xFF\xFE") || text.starts_with("\xFE\xFF"))
        reject("is in UTF-16: save it as UTF-8");
    if (text.starts_with(byte_order_mark)) text.erase(0, byte_order_mark.size());
}

void Input::reject(const std::string& problem) const {
    throw Error(ErrorCode::invalid_config, fmt::format("{} {}", name_, problem));
}

} // namespace rowq
