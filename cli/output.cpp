// Prints lines, JSON and tables.
#include "output.hpp"

#include <rowq/internal/text.hpp>

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include <algorithm>
#include <cstdio>
#include <stdexcept>

namespace rowq::cli {

void print_bytes(std::string_view bytes) {
    if (std::fwrite(bytes.data(), 1, bytes.size(), stdout) != bytes.size())
        throw std::runtime_error("standard output cannot be written: is it closed or full?");
}

void print_line(std::string_view line) {
    print_bytes(line);
    print_bytes("\n");
}

std::string format_json_line(const nlohmann::json& object) {
    return object.dump(-1, ' ', false, nlohmann::json::error_handler_t::replace) + '\n';
}

void print_json(const nlohmann::json& object) { print_bytes(format_json_line(object)); }

void flush_output() {
    if (std::fflush(stdout) != 0)
        throw std::runtime_error("standard output cannot be written: is it closed or full?");
}

void print_field(const std::string& label, std::size_t width, std::string_view text) {
    auto lines = fmt::format("  {:<{}}  ", on_one_line(label), width);
    for (const char c : text) {
        lines += c;
        if (c == '\n') lines.append(width + 4, ' ');
    }
    print_line(printable(lines));
}

std::string format_table(
    const std::vector<std::string>& head, std::vector<std::vector<std::string>> cells) {
    for (auto& row : cells) { // control characters in names and ids could break the layout
        for (auto& cell : row) cell = printable(on_one_line(std::move(cell)));
    }
    std::vector<std::size_t> widths;
    for (const auto& cell : head) widths.push_back(cell.size());
    for (const auto& row : cells) {
        for (std::size_t i = 0; i < row.size(); ++i)
            widths.at(i) = std::max(widths.at(i), row[i].size());
    }
    std::string text;
    const auto add_row = [&](const std::vector<std::string>& row) {
        for (std::size_t i = 0; i < row.size(); ++i)
            text += i + 1 == row.size() ? row[i] : fmt::format("{:<{}}  ", row[i], widths[i]);
        text += '\n';
    };
    add_row(head);
    for (const auto& row : cells) add_row(row);
    return text;
}

void print_table(
    const std::vector<std::string>& head, std::vector<std::vector<std::string>> cells) {
    print_bytes(format_table(head, std::move(cells)));
}

} // namespace rowq::cli
