// The config file: it is either valid, or rejected with an error that names the file.
#include "config.hpp"
#include "fuzz.hpp"

#include <sys/mman.h>
#include <unistd.h>

#include <stdexcept>
#include <string>

namespace rowq::test {

void fuzz(std::string_view input) {
    static const int file = ::memfd_create("config", 0);
    const std::string path = "/proc/self/fd/" + std::to_string(file);
    require(
        ::ftruncate(file, 0) == 0 &&
            ::pwrite(file, input.data(), input.size(), 0) == std::ssize(input),
        "the input can be written");
    try {
        const cli::Config config = cli::read_config(path);
        for (const auto& subscription : config.subscriptions) {
            const auto& options = subscription.options;
            require(
                options.exec.empty() == options.post.url.has_value(),
                "a subscription has a command or a URL");
            require(
                options.workers > 0 && options.batch.value_or(1) > 0 &&
                    options.max_attempts.value_or(1) > 0,
                "counts are positive");
            require(
                options.max_attempts || options.dead_letter.empty(),
                "dead_letter comes with max_attempts");
        }
    } catch (const std::runtime_error& error) {
        require(std::string_view(error.what()).starts_with(path + ":"), "the error names the file");
    }
}

} // namespace rowq::test
