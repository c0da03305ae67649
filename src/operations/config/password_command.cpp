#include "operations/config/password_command.hpp"

#include <rowq/log.hpp>

#include <fcntl.h>
#include <fmt/format.h>
#include <spawn.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <chrono>
#include <csignal>
#include <sstream>
#include <stdexcept>
#include <string_view>
#include <system_error>
#include <thread>
#include <vector>

namespace rowq::detail::config {

namespace {

constexpr std::chrono::seconds password_timeout{10};
constexpr std::size_t max_password_output = 65'536;

[[noreturn]] void throw_password_start_error(int error) {
    throw std::system_error(
        error, std::generic_category(), "the password command cannot be started");
}

struct OwnedDescriptor {
    explicit OwnedDescriptor(int opened) noexcept : number(opened) {}
    ~OwnedDescriptor() {
        if (number >= 0) close(number);
    }
    OwnedDescriptor(const OwnedDescriptor&) = delete;
    OwnedDescriptor& operator=(const OwnedDescriptor&) = delete;

    const int number;
};

// Plain lines would break a JSON log. So the command's standard error then goes to a file in memory,
// whose lines the destructor logs.
class ErrorOutput {
public:
    explicit ErrorOutput(LogFormat format)
        : file_(format == LogFormat::json ? memfd_create("stderr", MFD_CLOEXEC) : -1) {}
    ~ErrorOutput() {
        if (file_.number < 0) return;
        std::string text(max_password_output, '\0');
        const auto size = pread(file_.number, text.data(), text.size(), 0);
        text.resize(size > 0 ? static_cast<std::size_t>(size) : 0);
        std::istringstream lines(text);
        for (LogLine line{.fields = {{"stream", "stderr"}}}; std::getline(lines, line.message);)
            write_log(LogFormat::json, line);
    }

    // Negative if the command inherits this process's standard error.
    [[nodiscard]] int descriptor() const noexcept { return file_.number; }

private:
    OwnedDescriptor file_;
};

// Starts the command in its own process group. It gets no standard input, which may hold payloads.
pid_t start_password_command(const PasswordCommand& command, int output, int error_output) {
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
    if (error_output >= 0) posix_spawn_file_actions_adddup2(&files, error_output, STDERR_FILENO);
    if (!command.cwd.empty()) posix_spawn_file_actions_addchdir_np(&files, command.cwd.c_str());
#if defined(__GLIBC__) && __GLIBC_MINOR__ >= 34
    posix_spawn_file_actions_addclosefrom_np(&files, STDERR_FILENO + 1);
#endif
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
                too_long ? "the password command printed more than 64 KiB"
                         : fmt::format(
                               "the password command did not finish within {} s",
                               password_timeout.count()));
        }
        std::this_thread::sleep_for(std::chrono::milliseconds(2));
    }
}

} // namespace

std::string run_password_command(const PasswordCommand& command) {
    std::array<int, 2> ends{};
    if (pipe2(ends.data(), O_CLOEXEC) != 0) throw_password_start_error(errno);
    const OwnedDescriptor reading(ends[0]), writing(ends[1]);
    fcntl(reading.number, F_SETFL, O_NONBLOCK);
    std::string output;
    const ErrorOutput errors(command.log_format);
    const pid_t process = start_password_command(command, writing.number, errors.descriptor());
    const int status = wait_for_password_command(process, reading.number, output);
    if (WIFSIGNALED(status))
        throw std::runtime_error(
            fmt::format("the password command was killed by signal {}", WTERMSIG(status)));
    if (WEXITSTATUS(status) != 0)
        throw std::runtime_error(
            fmt::format("the password command exited with status {}", WEXITSTATUS(status)));
    return output.substr(0, output.find_first_of("\r\n"));
}

} // namespace rowq::detail::config
