// Prints lines, JSON and tables.
#pragma once

#include "handlers/standard_streams.hpp"

#include <nlohmann/json_fwd.hpp>

#include <string>
#include <string_view>
#include <vector>

namespace rowq::cli {

using handlers::erase_status;
using handlers::limit_writes_after_stop_signal;
using handlers::print_error;
using handlers::print_log;
using handlers::print_status;
using handlers::print_unbuffered;

// These write to standard output and throw std::runtime_error if it is closed or full.
void print_bytes(std::string_view bytes);
void print_line(std::string_view line);
void print_json(const nlohmann::json& object);
void flush_output();

// Prints a label and its text. Indents every line, so that stored text cannot pass for a field.
void print_field(const std::string& label, std::size_t width, std::string_view text);

// Prints aligned columns separated by two spaces.
void print_table(const std::vector<std::string>& head, std::vector<std::vector<std::string>> cells);

// What print_json() and print_table() write. A command that handles SIGTERM passes it to
// print_unbuffered(), because the functions above wait for a reader without limit.
[[nodiscard]] std::string format_json_line(const nlohmann::json& object);
[[nodiscard]] std::string format_table(
    const std::vector<std::string>& head, std::vector<std::vector<std::string>> cells);

} // namespace rowq::cli
