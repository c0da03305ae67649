// Buffers lines of text in bounded memory by spilling them to a temporary file.
#include "line_spool.hpp"

#include "core/foundation/platform/files.hpp"

#include <algorithm>
#include <cerrno>
#include <stdexcept>
#include <system_error>

namespace rowq::cli {

namespace {

constexpr std::size_t spool_block_size = 1U << 19U;

[[noreturn]] void throw_spool_error(int error) {
    throw std::system_error(
        error, std::generic_category(),
        "cannot use a temporary file; set TMPDIR to a writable directory with enough space");
}

} // namespace

void LineSpool::append(std::string_view text) {
    lines_ += static_cast<std::size_t>(std::ranges::count(text, '\n'));
    tail_ += text;
    if (tail_.size() >= spool_block_size) spill();
}

void LineSpool::spill() {
    if (!file_) file_ = platform::unlinked_file();
    if (!file_) throw_spool_error(errno);
    for (std::string_view rest = tail_; !rest.empty();) {
        const auto written = ::write(file_.get(), rest.data(), rest.size());
        if (written < 0 && errno == EINTR) continue;
        if (written < 0) throw_spool_error(errno);
        rest.remove_prefix(static_cast<std::size_t>(written));
    }
    file_size_ += tail_.size();
    tail_.clear();
}

std::string LineSpool::line(std::size_t index) {
    if (index >= lines_) throw std::out_of_range("line index out of range");
    if (index < read_index_) read_index_ = read_offset_ = 0;
    while (read_index_ < index) static_cast<void>(next_line());
    return next_line();
}

// Reads the next line. Finds its end first, so that a long line needs only one allocation.
std::string LineSpool::next_line() {
    std::size_t end = read_offset_;
    for (bool found = false; !found;) {
        const auto bytes = bytes_at(end);
        const auto newline = bytes.find('\n');
        found = newline != std::string_view::npos;
        end += found ? newline : bytes.size();
    }
    const std::size_t length = end - read_offset_;
    std::string text;
    text.reserve(length);
    while (text.size() < length)
        text += bytes_at(read_offset_ + text.size()).substr(0, length - text.size());
    read_offset_ = end + 1;
    ++read_index_;
    return text;
}

// Returns one or more spooled bytes starting at `offset`. The view is valid until the next call.
std::string_view LineSpool::bytes_at(std::size_t offset) {
    if (offset >= file_size_) return std::string_view(tail_).substr(offset - file_size_);
    if (offset < block_offset_ || offset >= block_offset_ + block_.size()) {
        block_.resize(spool_block_size);
        ssize_t count = 0;
        do {
            count = ::pread(file_.get(), block_.data(), block_.size(), static_cast<off_t>(offset));
        } while (count < 0 && errno == EINTR);
        if (count <= 0) throw_spool_error(count < 0 ? errno : EIO);
        block_.resize(static_cast<std::size_t>(count));
        block_offset_ = offset;
    }
    return std::string_view(block_).substr(offset - block_offset_);
}

} // namespace rowq::cli
