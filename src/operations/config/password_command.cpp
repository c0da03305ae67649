#include "operations/config/password_command.hpp"

#include "core/foundation/platform/files.hpp"
#include "core/foundation/platform/processes.hpp"
#include "core/foundation/platform/system.hpp"
#include "core/foundation/runtime/deadline.hpp"

#include <rowq/internal/input.hpp>
#include <rowq/log.hpp>

#include <fcntl.h>
#include <fmt/format.h>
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
#include <vector>

namespace rowq::detail::config {

namespace {

constexpr std::chrono::seconds password_timeout{10};
constexpr std::size_t max_password_output = 65'536;

constexpr const char* password_start_failure = "the password command cannot be started";

// Plain lines would break a JSON log. So the command's standard error then goes to an anonymous file,
// whose lines the destructor logs.
class ErrorOutput {
public:
    explicit ErrorOutput(LogFormat format)
        : file_(format == LogFormat::json ? platform::anonymous_file() : platform::Descriptor()) {}
    ~ErrorOutput() {
        if (!file_) return;
        std::string text(max_password_output, '\0');
        const auto size = pread(file_.get(), text.data(), text.size(), 0);
        text.resize(size > 0 ? static_cast<std::size_t>(size) : 0);
        std::istringstream lines(text);
        for (LogLine line{.fields = {{"stream", "stderr"}}}; std::getline(lines, line.message);)
            write_log(LogFormat::json, line);
    }

    // Negative if the command inherits this process's standard error.
    [[nodiscard]] int descriptor() const noexcept { return file_.get(); }

private:
    platform::Descriptor file_;
};

// Starts the command in its own process group. It gets no standard input, which may hold payloads.
pid_t start_password_command(const PasswordCommand& command, int output, int error_output) {
    const platform::Descriptor no_input(open("/dev/null", O_RDONLY | O_CLOEXEC));
    if (!no_input) throw std::system_error(errno, std::generic_category(), password_start_failure);
    std::vector<std::string> environment;
    for (char** entry = platform::environment(); *entry != nullptr; ++entry) {
        const std::string_view text(*entry);
        if (std::ranges::count(command.hidden_variables, text.substr(0, text.find('='))) == 0)
            environment.emplace_back(text);
    }
    const auto [process, error] = platform::spawn(
        {.text = command.text,
         .environment = std::move(environment),
         .cwd = command.cwd,
         .input = no_input.get(),
         .output = output,
         .error_output = error_output});
    if (error == 0) return process;
    if (process > 0) waitpid(process, nullptr, 0);
    throw std::system_error(error, std::generic_category(), password_start_failure);
}

// Collects the output and returns the wait status. Waits for the process rather than for the end of
// its output, which an agent that it started may keep open.
int wait_for_password_command(pid_t process, int input, std::string& output) {
    const auto deadline = runtime::Deadline::after(password_timeout);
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
        if (too_long || deadline.has_passed()) {
            if (!ended && kill(-process, SIGKILL) == 0) waitpid(process, nullptr, 0);
            throw std::runtime_error(
                too_long ? "the password command printed more than 64 KiB"
                         : fmt::format(
                               "the password command did not finish within {} s",
                               password_timeout.count()));
        }
        runtime::pause(std::chrono::milliseconds(2));
    }
}

} // namespace

std::string run_password_command(const PasswordCommand& command) {
    const auto [reading, writing] = platform::open_pipe(password_start_failure);
    platform::set_nonblocking(reading.get());
    std::string output;
    const ErrorOutput errors(command.log_format);
    const pid_t process = start_password_command(command, writing.get(), errors.descriptor());
    const int status = wait_for_password_command(process, reading.get(), output);
    if (WIFSIGNALED(status))
        throw std::runtime_error(
            fmt::format("the password command was killed by signal {}", WTERMSIG(status)));
    if (WEXITSTATUS(status) != 0)
        throw std::runtime_error(
            fmt::format("the password command exited with status {}", WEXITSTATUS(status)));
    return Input::of(std::move(output), "the password command's output").next_line().value_or("");
}

} // namespace rowq::detail::config
