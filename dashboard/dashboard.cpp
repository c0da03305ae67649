#include "dashboard/dashboard.hpp"

#include "dashboard/api_error.hpp"
#include "dashboard/assets.hpp"
#include "dashboard/operations.hpp"
#include "handlers/standard_streams.hpp"

#include <rowq/error.hpp>
#include <rowq/internal/text.hpp>

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <utility>

namespace rowq::dashboard {

namespace {

// All of them are index.html. web/navigation.js has the same list.
constexpr std::array<std::string_view, 12> page_paths{
    "/",     "/jobs",       "/job",       "/history",   "/kind",    "/errors",
    "/keys", "/job-groups", "/job-group", "/schedules", "/workers", "/doctor"};

// Trusted Types make the browser refuse innerHTML and the like, so text cannot become markup.
constexpr const char* content_security_policy =
    "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; "
    "base-uri 'none'; form-action 'self'; frame-ancestors 'none'; "
    "require-trusted-types-for 'script'; trusted-types 'none'";

// Invalid UTF-8 in stored text becomes U+FFFD.
std::string json_text(const nlohmann::json& value, bool only_ascii = false) {
    return value.dump(-1, ' ', only_ascii, nlohmann::json::error_handler_t::replace);
}

http::Response json_response(int status, const std::string& text) {
    return {status, "application/json", text + "\n", {{"Cache-Control", "no-store"}}};
}

http::Response api_error_response(const ApiError& error) {
    return json_response(
        error.status, json_text({{"code", error.code}, {"message", error.what()}}));
}

ApiError to_api_error(const Error& error) {
    if (error.code() == ErrorCode::invalid_config) return invalid_request(error.what());
    if (error.code() == ErrorCode::not_found) return {404, "not_found", error.what()};
    if (error.code() == ErrorCode::schema) return {409, "schema", error.what()};
    if (error.code() == ErrorCode::connect || error.connection_lost() || error.retryable() ||
        error.cause() == ErrorCause::timeout)
        return {503, "unavailable", error.what()};
    return {500, "failed", error.what()};
}

const char* content_type_of(std::string_view name) {
    if (name.ends_with(".html")) return "text/html; charset=utf-8";
    if (name.ends_with(".css")) return "text/css; charset=utf-8";
    if (name.ends_with(".js")) return "text/javascript; charset=utf-8";
    return name.ends_with(".svg") ? "image/svg+xml" : "application/json";
}

http::Response asset_response(std::string_view name, const http::Request& request) {
    const auto content = find_asset(name);
    if (!content) throw ApiError(404, "not_found", "there is no such page");
    if (request.method != "GET") throw ApiError(405, "invalid_request", "use GET");
    const auto tag = fmt::format("\"{:x}\"", std::hash<std::string_view>()(*content));
    return {
        request.header("if-none-match") == tag ? 304 : 200,
        content_type_of(name),
        std::string(*content),
        {{"Cache-Control", "no-cache"}, {"ETag", tag}}};
}

} // namespace

Dashboard::Dashboard(ServedTables& tables, DashboardOptions options)
    : tables_(tables), options_(std::move(options)) {}

http::Response Dashboard::handle(const http::Request& request) {
    return respond(&Dashboard::route, request);
}

http::Response Dashboard::handle_monitoring(const http::Request& request) {
    return respond(&Dashboard::route_monitoring, request);
}

http::Response Dashboard::respond(Router router, const http::Request& request) {
    // A database quotes values in its errors, such as that of a duplicate key.
    const auto failure_response = [&](const ApiError& error) {
        const bool hides_errors = tables_.find().redaction.hides_errors(); // alike for all tables
        if (error.status == 400 || !hides_errors) return api_error_response(error);
        return api_error_response(
            {error.status, error.code, "the error is redacted: to see it, use the rowq command"});
    };
    http::Response response;
    try {
        response = (this->*router)(request);
    } catch (const ApiError& error) {
        response = api_error_response(error);
    } catch (const Error& error) {
        response = failure_response(to_api_error(error));
    } catch (const std::exception& error) {
        response = failure_response({500, "failed", error.what()});
    }
    // A browser answers only the Basic challenge with its login dialog.
    if (response.status == 401)
        response.headers.emplace_back(
            "WWW-Authenticate", options_.access.is_token_in_address
                                    ? R"(Bearer realm="rowq")"
                                    : R"(Basic realm="rowq", charset="UTF-8")");
    response.headers.emplace_back("Content-Security-Policy", content_security_policy);
    response.headers.emplace_back("Cross-Origin-Opener-Policy", "same-origin");
    response.headers.emplace_back("Cross-Origin-Resource-Policy", "same-origin");
    response.headers.emplace_back("Referrer-Policy", "same-origin");
    return response;
}

http::Response Dashboard::route_monitoring(const http::Request& request) {
    if (request.path != "/metrics" && request.path != "/healthz")
        throw ApiError(404, "not_found", "this address serves /metrics and /healthz");
    if (request.method != "GET") throw ApiError(405, "invalid_request", "use GET");
    // The probe does not use the database, because a restart would not end an outage.
    if (request.path == "/healthz") return json_response(200, R"({"live":true})");
    return {
        .content_type = std::string(MetricsExporter::content_type),
        .body = tables_.find(request.parameter("table")).admin.metrics()};
}

http::Response Dashboard::route(const http::Request& request) {
    options_.access.check_client(request);
    const auto& prefix = options_.path_prefix;
    if (!prefix.empty() && (request.path == prefix || request.path == "/"))
        return {.status = 302, .headers = {{"Location", prefix + "/"}}};
    if (!request.path.starts_with(prefix + "/"))
        throw ApiError(404, "not_found", fmt::format("the dashboard is at {}/", prefix));

    const auto path = request.path.substr(prefix.size());
    const auto table = request.parameter("table");
    if (std::find(page_paths.begin(), page_paths.end(), path) != page_paths.end()) {
        auto page = asset_response("index.html", request);
        if (table && !tables_.contains(*table)) page.status = 404; // the page offers the choices
        return page;
    }
    if (path == "/api/openapi.json") return asset_response("openapi.json", request);
    if (const std::string_view folder = "/assets/"; path.starts_with(folder))
        return asset_response(path.substr(folder.size()), request);
    if (!path.starts_with("/api/")) throw ApiError(404, "not_found", "there is no such page");

    options_.access.check_api_call(request);
    const auto call = api_.parse(path.substr(path.find('/', 1)), request);
    if (call.operation == "listTables")
        return json_response(
            200, json_text({{"tables", tables_.names()}, {"default", tables_.find().name}}));
    return json_response(200, request.method == "GET" ? read(call, request) : change(call));
}

std::string Dashboard::read(const OpenApi::Call& call, const http::Request& request) {
    auto& table = tables_.find(call.table);
    const bool refresh = request.header("cache-control") == "no-cache";
    return table.cache.get(call.operation + json_text(call.arguments), refresh, [&] {
        auto result = run_operation(call.operation, table.admin, call.arguments, table.redaction);
        if (call.operation == "getInfo") {
            result["read_only"] = options_.access.read_only;
            result["redacts"] = table.redaction.is_on();
            result["hides_errors"] = table.redaction.hides_errors();
        }
        return json_text(result);
    });
}

std::string Dashboard::change(const OpenApi::Call& call) {
    // Ids repeat across tables, so a forgotten parameter would change the wrong jobs.
    if (!call.table && tables_.has_several())
        throw invalid_request("the dashboard has several tables: add ?table=NAME to the URL");
    auto& table = tables_.find(call.table);
    const auto run = [&] {
        return json_text(
            run_operation(call.operation, table.admin, call.arguments, table.redaction));
    };
    if (call.arguments.value("dry_run", false)) return run();
    const auto finish = [&](const std::string& outcome) {
        table.cache.clear();
        if (!options_.logs_changes) return;
        const auto arguments = shortened(json_text(call.arguments, true), 1000);
        handlers::print_error(
            fmt::format("rowq: {}: {} {}: {}\n", table.name, call.operation, arguments, outcome));
    };
    try {
        auto result = run();
        finish(result);
        return result;
    } catch (const std::exception& error) { // a bulk action may have changed some jobs
        finish(printable(on_one_line(error.what())));
        throw;
    }
}

} // namespace rowq::dashboard
