// An option can be set in the configuration file, by a flag of the CLI, or in Python. If each of these
// had its own list, they would drift apart. So the library declares each option once, and a front end
// asks for the declarations and passes values by name to Config.
#pragma once

#include <rowq/detail/api.hpp>

#include <cstdint>
#include <functional>
#include <map>
#include <span>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

namespace rowq {

/// An option's value as TOML would write it. std::monostate stands for any other type, and is invalid.
using OptionValue = std::variant<
    std::monostate, bool, std::int64_t, std::string, std::vector<std::string>,
    std::map<std::string, std::int64_t>>;

/// Values by the names of their options.
using OptionValues = std::map<std::string, OptionValue>;

/// The declaration of an option. Safe to use from any thread.
struct Option {
    /// What an option applies to.
    enum class Scope : std::uint8_t {
        connection,   ///< every process that uses the database
        worker,       ///< a broker that runs jobs
        service,      ///< a command that runs such a broker, and owns its log and its port
        subscription, ///< one subscription
        batch,        ///< one subscription with a batch handler
        kind,         ///< the jobs of a subscription, or those of one kind
    };
    /// The values that an option takes, besides its `words`.
    enum class Type : std::uint8_t {
        flag,           ///< true or false
        count,          ///< a positive integer
        duration,       ///< a string for parse_duration()
        duration_range, ///< a string for parse_backoff()
        text,           ///< any string
        texts,          ///< a list of strings
        choice,         ///< only its `words`
        weights,        ///< true, false, or positive integers by key
    };

    std::string name = {};         ///< its key in TOML and Python; a flag has "-" in place of "_"
    Scope scope = {};              ///< decides which entries and commands have it
    std::string topic = {};        ///< its heading in the CLI's help
    std::string help = {};         ///< one sentence, without a full stop
    std::string default_text = {}; ///< describes what applies if it is not set
    Type type = {};                ///< decides how a front end converts its own values
    std::vector<std::string> words = {}; ///< special values, such as "unlimited"
    /// Throws Error `invalid_config`, which calls the option `label`, unless the value is valid.
    std::function<void(std::string_view label, const OptionValue& value)> check = {};
};

/// Returns all options, which stay valid until the process ends. Thread safe.
[[nodiscard]] ROWQ_API std::span<const Option> declared_options();

} // namespace rowq
