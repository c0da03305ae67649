// Creates the file that a command reads as its standard input.
#pragma once

#include "file_descriptor.hpp"

#include <string_view>

namespace rowq::cli {

// Returns an unnamed, read-only file with `content`, in memory if the kernel allows it and
// otherwise in TMPDIR. A pipe would be unsafe: if the worker died while writing, the command would
// mistake the truncated payload for a complete one. Throws std::system_error.
[[nodiscard]] Descriptor input_file(std::string_view content);

// Creates an unnamed file in TMPDIR. On failure the descriptor is empty and errno is set.
[[nodiscard]] Descriptor unlinked_file();

} // namespace rowq::cli
