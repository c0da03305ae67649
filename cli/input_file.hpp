// What a command reads as its standard input: a file of its own that holds all of it.
#pragma once

#include "descriptor.hpp"

#include <string_view>

namespace rowq::cli {

// Whole before the command starts: were it fed through a pipe, a worker killed half-way would look like the end of the payload. In
// memory, or in the folder for temporary files where the kernel has no files in memory. Nothing else can write to it, and its name is gone.
// Throws std::system_error.
[[nodiscard]] Descriptor input_file(std::string_view content);

// Creates an unnamed file in TMPDIR. On failure the descriptor is empty and errno is set.
[[nodiscard]] Descriptor unlinked_file();

} // namespace rowq::cli
