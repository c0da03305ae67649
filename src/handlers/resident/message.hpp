// The messages between rowq and a handler in another process; see docs/reference/handler-protocol.md.
// Each is a JSON object on one line. What a handler sends is untrusted.
#pragma once

#include <rowq/error.hpp>

#include <nlohmann/json.hpp>

#include <chrono>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace rowq::handlers::resident {

using Json = nlohmann::json;

inline constexpr int protocol_version = 1;
inline constexpr std::size_t max_message_bytes = 64U << 20U;

// The other end has broken the protocol, so nothing more that it sends can be trusted.
class ProtocolError : public std::runtime_error {
public:
    using std::runtime_error::runtime_error;
};

// Returns an object whose member "type" is a string. Throws ProtocolError.
[[nodiscard]] Json parse_message(std::string_view line);

// RFC 4648, section 4.
[[nodiscard]] std::string to_base64(std::string_view bytes);

// Sets the member `name`, or `name_base64` if the bytes are not UTF-8.
void put_bytes(Json& object, const std::string& name, std::string_view bytes);

// Returns the line for a message, which is not empty. A `payload` becomes a member as with put_bytes(), but is
// copied only once.
[[nodiscard]] std::string line_of(
    const Json& message, std::optional<std::string_view> payload = {});

// Reads the members of an object, which must outlive it. A member that is null counts as missing.
// All methods throw Error `invalid_config`, which names the member.
class Members {
public:
    explicit Members(const Json& object) : object_(&object) {}

    [[nodiscard]] bool has(const std::string& name) const { return find(name) != nullptr; }
    [[nodiscard]] bool flag(const std::string& name) const;
    [[nodiscard]] std::optional<std::string> text(const std::string& name) const;
    [[nodiscard]] std::string required_text(const std::string& name) const;
    // Reads what put_bytes() writes.
    [[nodiscard]] std::optional<std::string> bytes(const std::string& name) const;
    [[nodiscard]] std::optional<double> number(const std::string& name) const;
    [[nodiscard]] std::optional<std::int64_t> integer(const std::string& name) const;
    // A number of milliseconds, or text such as "5m".
    [[nodiscard]] std::optional<std::chrono::microseconds> duration(const std::string& name) const;
    // A duration from now, for which a negative one means zero: the replay of a sleep until a date
    // computes its span after that date.
    [[nodiscard]] std::optional<std::chrono::microseconds> time_left(const std::string& name) const;
    // These are empty if the member is missing.
    [[nodiscard]] std::vector<std::string> texts(const std::string& name) const;
    [[nodiscard]] std::vector<Members> objects(const std::string& name) const;
    [[nodiscard]] std::map<std::string, std::string> named_texts(const std::string& name) const;

    [[noreturn]] static void reject(std::string_view name, std::string_view expected);

private:
    [[nodiscard]] const Json* find(const std::string& name) const;
    [[nodiscard]] const Json* find(
        const std::string& name, bool (Json::*has_type)() const noexcept, const char* type) const;

    const Json* object_;
};

} // namespace rowq::handlers::resident
