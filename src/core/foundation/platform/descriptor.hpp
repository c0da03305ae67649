// Owns file descriptors, and creates pipes.
//
// This folder is the only place that may use what POSIX lacks. Its headers declare the same on every
// system. What they declare is defined either beside them, or once in linux/ and once in posix/.
// docs/architecture.md lists how the two variants differ.
//
// Every descriptor that is created here is closed on exec.
#pragma once

#include <unistd.h>

#include <utility>

namespace rowq::platform {

// Closes its file descriptor on destruction. It is empty if the number is negative.
class Descriptor {
public:
    explicit Descriptor(int value = -1) noexcept : value_(value) {}
    Descriptor(Descriptor&& other) noexcept : value_(std::exchange(other.value_, -1)) {}
    Descriptor& operator=(Descriptor&& other) noexcept {
        std::swap(value_, other.value_);
        return *this;
    }
    ~Descriptor() {
        if (value_ >= 0) close(value_);
    }

    [[nodiscard]] int get() const noexcept { return value_; }
    [[nodiscard]] explicit operator bool() const noexcept { return value_ >= 0; }

private:
    int value_;
};

struct Pipe {
    Descriptor read_end, write_end;
};

// Throws std::system_error, whose message starts with `failure`.
[[nodiscard]] Pipe open_pipe(const char* failure);

void set_nonblocking(int descriptor) noexcept;

// Returns the number above the highest open descriptor. POSIX cannot list descriptors, so this
// tries each number until 1,024 in a row are unused. Async-signal-safe.
[[nodiscard]] int end_of_descriptors() noexcept;

} // namespace rowq::platform
