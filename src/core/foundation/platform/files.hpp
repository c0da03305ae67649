// Files without a name, changes to a file, and the holders of its locks.
#pragma once

#include "core/foundation/platform/descriptor.hpp"

#include <sys/types.h>

#include <memory>
#include <optional>
#include <string>
#include <string_view>

namespace rowq::platform {

// The functions that return a descriptor return an empty one on failure, and set errno.

// Creates a file without a name in TMPDIR.
[[nodiscard]] Descriptor unlinked_file();

// Creates a file without a name. On Linux it is in memory if the kernel allows that, so that it
// needs no writable folder. Otherwise it is in TMPDIR.
[[nodiscard]] Descriptor anonymous_file();

// Like anonymous_file(), but the file has `content` and is open only for reading, at its start.
[[nodiscard]] Descriptor read_only_file(std::string_view content);

// Tells whether any process has written to a file. It never opens the file. Not thread safe.
class FileWatcher {
public:
    virtual ~FileWatcher() = default;

    // Becomes readable after a write. -1 if the system cannot notify; call was_written() regularly then.
    [[nodiscard]] virtual int descriptor() const noexcept = 0;
    // Whether the file may have been written since the last call.
    [[nodiscard]] virtual bool was_written() noexcept = 0;
};

// Throws std::runtime_error, whose message is the reason.
[[nodiscard]] std::unique_ptr<FileWatcher> watch_file(const std::string& path);

struct LockHolder {
    pid_t process = 0;
    std::string name; // of its program; empty if unknown
};

// Finds the process that has a write lock on a byte of the file, if the system tells. This process
// does not open the file, because closing it again would release its own locks.
[[nodiscard]] std::optional<LockHolder> write_lock_holder(const std::string& path, long byte);

// For the two variants:

// Does what read_only_file() does, always in TMPDIR.
[[nodiscard]] Descriptor read_only_temporary_file(std::string_view content);
// Writes at the start of the file without moving its offset. Returns false and sets errno on failure.
[[nodiscard]] bool write_at_start(const Descriptor& file, std::string_view content);

} // namespace rowq::platform
