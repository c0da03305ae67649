// Buffers lines of text in bounded memory by spilling them to a temporary file.
#pragma once

#include "core/foundation/platform/descriptor.hpp"

#include <cstddef>
#include <string>
#include <string_view>

namespace rowq::cli {

// A buffer of lines: append all of them first, then read them. Small amounts stay in memory.
// Methods throw std::system_error if the temporary file cannot be used. Not thread safe.
class LineSpool {
public:
    // Appends text in which every '\n' ends a line.
    void append(std::string_view text);

    // The number of complete lines.
    [[nodiscard]] std::size_t size() const noexcept { return lines_; }

    // Returns a line without its '\n'. Fast in ascending order; going back rereads from the start.
    [[nodiscard]] std::string line(std::size_t index);

private:
    void spill();
    [[nodiscard]] std::string next_line();
    [[nodiscard]] std::string_view bytes_at(std::size_t offset);

    platform::Descriptor file_;
    std::size_t file_size_ = 0;
    std::string tail_; // the newest text, not yet written to the file
    std::size_t lines_ = 0;

    std::string block_; // the part of the file that was read last
    std::size_t block_offset_ = 0;
    std::size_t read_offset_ = 0;
    std::size_t read_index_ = 0;
};

} // namespace rowq::cli
