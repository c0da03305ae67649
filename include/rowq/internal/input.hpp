// Editors, Windows and spreadsheets add things to a file that nobody sees: a byte order mark, carriage
// returns and blank lines. A file may also be endless. Whatever rowq reads from a file or from standard
// input goes through this reader, so that each gives the result of a clean file, in bounded memory.
#pragma once

#include <rowq/detail/api.hpp>

#include <cstddef>
#include <optional>
#include <string>
#include <vector>

namespace rowq {

/// Reads its source once, in blocks. Not thread safe. All methods throw Error `invalid_config` if the
/// source cannot be read. Its message begins with the input's name, and quotes none of its content.
class ROWQ_API Input {
public:
    /// The limit of a file with settings or secrets.
    static constexpr std::size_t max_file_bytes = 16U << 20U;

    /// Reads standard input.
    [[nodiscard]] static Input standard();
    /// Reads a file, which may be a pipe. `name` is for errors, as in "the file rowq.toml".
    [[nodiscard]] static Input file(const std::string& path, std::string name);
    /// Reads text that the caller has already, such as the value of a variable.
    [[nodiscard]] static Input of(std::string text, std::string name);

    ~Input();
    Input(const Input&) = delete;
    Input& operator=(const Input&) = delete;

    /// Returns the content unchanged. Stops after `max_bytes + 1` bytes, which shows that it is too long.
    [[nodiscard]] std::string bytes(std::size_t max_bytes);
    /// Returns the content without a byte order mark. Refuses UTF-16, and more than max_file_bytes.
    [[nodiscard]] std::string text();

    /// Returns the next line that is not blank, without a byte order mark and without its LF or CR LF.
    /// Refuses UTF-16, lines that end only in CR, and a line of more than `max_bytes`.
    [[nodiscard]] std::optional<std::string> next_line(std::size_t max_bytes = max_file_bytes);
    /// The number of that line. Blank lines count too.
    [[nodiscard]] std::size_t line_number() const noexcept { return line_number_; }
    /// Returns all such lines of text().
    [[nodiscard]] std::vector<std::string> lines();

private:
    Input(int descriptor, std::string content, std::string name);

    [[nodiscard]] bool has_unread_bytes();
    void remove_byte_order_mark(std::string& text) const;
    [[noreturn]] void reject(const std::string& problem) const;

    int descriptor_; // owned; negative once there is nothing more to read
    std::string block_;
    std::size_t position_ = 0; // in `block_`
    std::size_t line_number_ = 0;
    std::string name_;
};

} // namespace rowq
