#include "dashboard/openapi.hpp"

#include "dashboard/api_error.hpp"
#include "dashboard/assets.hpp"
#include "handlers/parsing.hpp"

#include <rowq/internal/text.hpp>

#include <fmt/format.h>

#include <algorithm>

namespace rowq::dashboard {

using nlohmann::json;

namespace {

// Returns an array or object that may be absent.
const json& members_of(const json& node, const char* name) {
    static const json none = json::array();
    return node.contains(name) ? node.at(name) : none;
}

} // namespace

OpenApi::OpenApi() : document_(json::parse(find_asset("openapi.json").value_or(""))) {}

OpenApi::Call OpenApi::parse(const std::string& path, const http::Request& request) const {
    const auto& paths = document_.at("paths");
    if (!paths.contains(path))
        throw ApiError(404, "not_found", "the API has no such path; see api/openapi.json");
    const bool is_post = paths.at(path).contains("post"); // each path has one method
    if (request.method != (is_post ? "POST" : "GET"))
        throw ApiError(405, "invalid_request", is_post ? "use POST" : "use GET");
    const auto& operation = paths.at(path).front();
    auto arguments = read_query(operation, request);
    arguments.erase("table");
    if (is_post) arguments = read_body(operation, request);
    return {
        operation.at("operationId").get<std::string>(), std::move(arguments),
        request.parameter("table")};
}

const json& OpenApi::resolve(const json& node) const {
    if (!node.contains("$ref")) return node;
    return document_.at(json::json_pointer(node.at("$ref").get<std::string>().substr(1)));
}

json OpenApi::read_query(const json& operation, const http::Request& request) const {
    json arguments = json::object();
    for (const auto& reference : members_of(operation, "parameters")) {
        const auto& parameter = resolve(reference);
        const auto name = parameter.at("name").get<std::string>();
        const auto text = request.parameter(name);
        if (!text && parameter.value("required", false))
            throw invalid_request(fmt::format("the parameter {} is missing", name));
        if (!text) continue;
        const auto& schema = resolve(parameter.at("schema"));
        const auto number = handlers::parse_number<std::int64_t>(*text);
        arguments[name] = number && schema.at("type") == "integer" ? json(*number) : json(*text);
        validate(arguments[name], schema, name);
    }
    for (const auto& field : request.query) {
        if (field.first == "table" && field.second != request.parameter("table"))
            throw invalid_request("the request names several tables: name one");
        if (!arguments.contains(field.first))
            throw invalid_request(fmt::format("there is no parameter \"{}\"", field.first));
    }
    return arguments;
}

json OpenApi::read_body(const json& operation, const http::Request& request) const {
    // nlohmann-json copies, compares and prints by recursion.
    const auto limit_depth = [](int depth, json::parse_event_t, const json&) {
        if (depth > 16) throw invalid_request("the body is nested too deeply");
        return true;
    };
    auto body = json::parse(request.body, limit_depth, false);
    if (body.is_discarded()) throw invalid_request("the body is not valid JSON");
    const auto& content = resolve(operation.at("requestBody")).at("content");
    validate(body, content.front().at("schema"), "body");
    return body;
}

void OpenApi::validate(const json& value, const json& schema, const std::string& name) const {
    const auto& rules = resolve(schema);
    const auto type = rules.at("type").get<std::string>();
    if (type != (value.is_number_integer() ? "integer" : value.type_name()))
        throw invalid_request(fmt::format("{} must be of type {}", name, type));
    const auto& choices = members_of(rules, "enum");
    if (!choices.empty() && std::find(choices.begin(), choices.end(), value) == choices.end())
        throw invalid_request(fmt::format("{} must be one of {}", name, choices.dump()));

    if (value.is_number()) {
        const auto& min = rules.at("minimum");
        const auto& max = rules.at("maximum");
        if (value.get<double>() < min.get<double>() || value.get<double>() > max.get<double>())
            throw invalid_request(
                fmt::format("{} must be from {} to {}", name, min.dump(), max.dump()));
    } else if (value.is_string()) {
        const auto& text = value.get_ref<const std::string&>();
        if (!is_utf8(text) || text.find('\0') != std::string::npos)
            throw invalid_request(fmt::format("{} must be UTF-8 without zero bytes", name));
        if (text.empty() && rules.contains("minLength"))
            throw invalid_request(fmt::format("{} must not be empty", name));
    } else if (value.empty() && rules.contains("minProperties")) {
        throw invalid_request(fmt::format("{} must not be empty", name));
    } else if (value.is_array()) {
        for (const auto& item : value) validate(item, rules.at("items"), name + "[]");
    } else if (value.is_object()) {
        validate_object(value, rules, name);
    }
}

void OpenApi::validate_object(
    const json& object, const json& schema, const std::string& name) const {
    const auto& properties = schema.at("properties");
    for (auto member = object.begin(); member != object.end(); ++member) {
        if (!properties.contains(member.key()))
            throw invalid_request(fmt::format("{} has no field \"{}\"", name, member.key()));
        validate(member.value(), properties.at(member.key()), name + "." + member.key());
    }
    for (const auto& required : members_of(schema, "required")) {
        const auto field = required.get<std::string>();
        if (!object.contains(field))
            throw invalid_request(fmt::format("{}.{} is missing", name, field));
    }
}

} // namespace rowq::dashboard
