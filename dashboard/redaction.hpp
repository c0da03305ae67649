// Keeps the values of payload fields out of the API's responses.
#pragma once

#include <nlohmann/json_fwd.hpp>

#include <cstdint>
#include <map>
#include <mutex>
#include <string>
#include <vector>

namespace rowq::dashboard {

struct RedactionOptions {
    std::vector<std::string> fields = {}; // "*" stands for all; empty: nothing is redacted
    bool shows_errors = false;            // errors and diagnoses are trusted to quote no such value
};

// A value can be copied into a header, a key, an error or a diagnosis, in any encoding. So this class
// does not search responses for it. It hides all text except that of the response fields which it
// knows to be safe, and a field that is added to the API stays hidden until it is listed here.
//
// Thread safe.
class Redaction {
public:
    // Throws UsageError for a name that is not that of a field.
    explicit Redaction(const RedactionOptions& options);

    [[nodiscard]] bool is_on() const noexcept { return !fields_.empty(); }
    [[nodiscard]] bool hides_errors() const noexcept { return is_on() && !shows_errors_; }

    // Prepares an operation's arguments. Throws ApiError for a filter that could test a guess.
    void admit(nlohmann::json& arguments);
    // Redacts an operation's result.
    void apply(nlohmann::json& value, const std::string& name = {});

private:
    [[nodiscard]] std::string payload(const std::string& text) const;
    [[nodiscard]] std::string stand_in_for(std::string cursor);

    std::vector<std::string> fields_; // in lower case, without punctuation; "" matches every name
    bool shows_errors_;

    // A cursor contains the values of indexed columns, so clients get only its number.
    std::mutex mutex_;
    std::map<std::int64_t, std::string> cursors_;
    std::int64_t next_cursor_;
};

} // namespace rowq::dashboard
