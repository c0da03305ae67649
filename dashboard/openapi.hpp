// Routes and validates requests by the OpenAPI document, so that the two cannot disagree.
#pragma once

#include "dashboard/http/server.hpp"

#include <nlohmann/json.hpp>

#include <optional>
#include <string>

namespace rowq::dashboard {

// Understands only the parts of OpenAPI that openapi.json uses for requests. Thread safe.
class OpenApi {
public:
    struct Call {
        std::string operation;            // the `operationId`
        nlohmann::json arguments;         // an object: the other query parameters, or the body
        std::optional<std::string> table; // the query parameter of that name
    };

    OpenApi();

    // `path` is the part after "/api". Throws ApiError unless the document allows the request.
    // Unknown arguments are refused, because a misspelt filter would select too many jobs.
    [[nodiscard]] Call parse(const std::string& path, const http::Request& request) const;

private:
    [[nodiscard]] const nlohmann::json& resolve(const nlohmann::json& node) const;
    [[nodiscard]] nlohmann::json read_query(
        const nlohmann::json& operation, const http::Request& request) const;
    [[nodiscard]] nlohmann::json read_body(
        const nlohmann::json& operation, const http::Request& request) const;
    void validate(
        const nlohmann::json& value, const nlohmann::json& schema, const std::string& name) const;
    void validate_object(
        const nlohmann::json& object, const nlohmann::json& schema, const std::string& name) const;

    const nlohmann::json document_;
};

} // namespace rowq::dashboard
