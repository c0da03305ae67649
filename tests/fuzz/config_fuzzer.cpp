// The config file: it is either valid, or rejected with an error that names the file.
#include "fuzz.hpp"

#include <rowq/config.hpp>

#include <sys/mman.h>
#include <unistd.h>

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
        for (const auto& one : read_config(path).subscriptions) {
            require(!one.handler.exec || !one.handler.post, "a command excludes a URL");
            require(
                one.workers != 0U && one.batch != 0U && one.max_attempts.value_or(1) > 0,
                "counts are positive");
            for (const auto& kind : one.kinds)
                require(one.kind(kind.name).location == kind.location, "a name has one kind");
        }
    } catch (const Error& error) {
        require(
            std::string_view(error.what()).find(path) != std::string_view::npos,
            "the error names the file");
    }
}

} // namespace rowq::test
