// The error for a setting that the user has to correct.
#pragma once

#include <rowq/error.hpp>

#include <stdexcept>
#include <string>
#include <string_view>

namespace rowq::handlers {

// An invalid option or argument. The CLI exits with code 2.
class UsageError : public std::runtime_error {
public:
    using std::runtime_error::runtime_error;
};

// Calls one of the library's parsers, and turns its error into a UsageError that names the option.
template <class T>
[[nodiscard]] T parse_option(
    std::string_view option, T (*parse)(std::string_view), std::string_view text) try {
    return parse(text);
} catch (const Error& error) {
    throw UsageError(std::string(option) + ": " + error.what());
}

} // namespace rowq::handlers
