// Prints lines, JSON and tables.
#pragma once

#include <nlohmann/json_fwd.hpp>

#include <string>
#include <string_view>
#include <vector>

namespace rowq::cli {

// These write to standard output and throw std::runtime_error if it is closed or full.
void print_bytes(std::string_view bytes);
void print_line(std::string_view line);
void print_json(const nlohmann::json& object);
void flush_output();

// Writes to standard error and ignores write failures.
void print_error(const std::string& text) noexcept;

// Prints aligned columns separated by two spaces.
void print_table(const std::vector<std::string>& head, std::vector<std::vector<std::string>> cells);

} // namespace rowq::cli
