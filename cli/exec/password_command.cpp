#include "exec/password_command.hpp"

#include "exec/stderr_relay.hpp"
#include "file_descriptor.hpp"

#include <fcntl.h>
#include <fmt/format.h>
#include <spawn.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <chrono>
#include <csignal>
#include <stdexcept>
#include <string_view>
#include <system_error>
#include <thread>
#include <vector>

namespace rowq::cli {

namespace {

constexpr std::chrono::seconds password_timeout{10};
constexpr std::size_t max_password_output = 65'536;

[[noreturn]] void throw_password_start_error(int error) {
    throw std::system_error(error, std::generic_category(), "--password-command cannot be started");
}

// Starts the command in its own process group. It gets no standard input, which may hold payloads.
pid_t start_password_command(
    const PasswordCommand& command, int output, const Descriptor& error_output) {
    std::vector<char*> environment;
    for (char** entry = environ; *entry != nullptr; ++entry) {
        const std::string_view text(*entry);
        if (std::ranges::count(command.hidden_variables, text.substr(0, text.find('='))) == 0)
            environment.push_back(*entry);
    }
    environment.push_back(nullptr);
    posix_spawn_file_actions_t files;
    posix_spawn_file_actions_init(&files);
    posix_spawn_file_actions_addopen(&files, STDIN_FILENO, "/dev/null", O_RDONLY, 0);
    posix_spawn_file_actions_adddup2(&files, output, STDOUT_FILENO);
    if (error_output) posix_spawn_file_actions_adddup2(&files, error_output.get(), STDERR_FILENO);
    if (!command.cwd.empty()) posix_spawn_file_actions_addchdir_np(&files, command.cwd.c_str());
    posix_spawn_file_actions_addclosefrom_np(&files, STDERR_FILENO + 1);
    posix_spawnattr_t attributes;
    posix_spawnattr_init(&attributes);
    sigset_t signals;
    sigemptyset(&signals);
    posix_spawnattr_setsigmask(&attributes, &signals);
    for (const int ignored : {SIGPIPE, SIGXFSZ}) sigaddset(&signals, ignored);
    posix_spawnattr_setsigdefault(&attributes, &signals);
    posix_spawnattr_setflags(
        &attributes, POSIX_SPAWN_SETPGROUP | POSIX_SPAWN_SETSIGMASK | POSIX_SPAWN_SETSIGDEF);
    std::string shell = "sh", option = "-c", text = command.text;
    const std::array<char*, 4> arguments{shell.data(), option.data(), text.data(), nullptr};
    pid_t process = 0;
    const int error =
        posix_spawn(&process, "/bin/sh", &files, &attributes, arguments.data(), environment.data());
    posix_spawnattr_destroy(&attributes);
    posix_spawn_file_actions_destroy(&files);
    if (error != 0) throw_password_start_error(error);
    return process;
}

// Collects the output and returns the wait status. Waits for the process rather than for the end of
// its output, which an agent that it started may keep open.
int wait_for_password_command(pid_t process, int input, std::string& output) {
    const auto deadline = std::chrono::steady_clock::now() + password_timeout;
    for (;;) {
        int status = 0;
        const bool ended = waitpid(process, &status, WNOHANG) != 0;
        std::array<char, 4'096> buffer{};
        while (output.size() <= max_password_output) {
            const auto size = ::read(input, buffer.data(), buffer.size());
            if (size <= 0) break;
            output.append(buffer.data(), static_cast<std::size_t>(size));
        }
        const bool too_long = output.size() > max_password_output;
        if (ended && !too_long) return status;
        if (too_long || std::chrono::steady_clock::now() >= deadline) {
            if (!ended && kill(-process, SIGKILL) == 0) waitpid(process, nullptr, 0);
            throw std::runtime_error(
                too_long ? "--password-command printed more than 64 KiB"
                         : fmt::format(
                               "--password-command did not finish within {} s",
                               password_timeout.count()));
        }
        std::this_thread::sleep_for(std::chrono::milliseconds(2));
    }
}

} // namespace

std::string run_password_command(const PasswordCommand& command) {
    std::array<int, 2> ends{};
    if (pipe2(ends.data(), O_CLOEXEC) != 0) throw_password_start_error(errno);
    const Descriptor reading(ends[0]), writing(ends[1]);
    fcntl(reading.get(), F_SETFL, O_NONBLOCK);
    std::string output;
    std::optional<StderrRelay> relay;
    if (command.log_format == LogFormat::json) relay.emplace(LogLine());
    const pid_t process =
        start_password_command(command, writing.get(), relay ? relay->take_input() : Descriptor());
    const int status = wait_for_password_command(process, reading.get(), output);
    if (relay) static_cast<void>(relay->finish([] { return true; }));
    if (WIFSIGNALED(status))
        throw std::runtime_error(
            fmt::format("--password-command was killed by signal {}", WTERMSIG(status)));
    if (WEXITSTATUS(status) != 0)
        throw std::runtime_error(
            fmt::format("--password-command exited with status {}", WEXITSTATUS(status)));
    return output.substr(0, output.find_first_of("\r\n"));
}

} // namespace rowq::cli
