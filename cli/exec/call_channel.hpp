// The connection between `rowq step` or `rowq job` and the worker that runs their script.
//
// The socket has a random name. Anyone may be able to reach it, so both ends check the other's user.
//
// A message is a list of byte strings. A call is the job's secret, the call's name and its arguments. Its reply is
// an exit status, standard output and standard error. Before that, the worker sends the index of each step that is
// to be attempted, alone in its message, and receives that index, an exit status and the output.
#pragma once

#include "foundation/platform/descriptor.hpp"

#include <string>
#include <vector>

namespace rowq::cli {

inline constexpr const char* worker_socket_variable = "ROWQ_WORKER_SOCKET";
inline constexpr const char* job_secret_variable = "ROWQ_JOB_SECRET";

class CallChannel {
public:
    using Message = std::vector<std::string>;

    // Throws std::runtime_error.
    [[nodiscard]] static CallChannel connect_to(const std::string& name);

    // Throws std::runtime_error if the other end belongs to another user.
    explicit CallChannel(platform::Descriptor connected);

    // These block, and throw std::runtime_error if the connection is closed.
    void send(const Message& message) const;
    [[nodiscard]] Message receive(std::size_t max_bytes) const;

    [[nodiscard]] bool closed() const noexcept;
    // Makes calls on other threads throw.
    void interrupt() const noexcept;

private:
    void read_exactly(void* data, std::size_t size) const;

    platform::Descriptor socket_;
};

} // namespace rowq::cli
