// rowq ui: serves the dashboard and its JSON API.
#include "commands/commands.hpp"
#include "core/foundation/platform/pollable_flag.hpp"
#include "core/foundation/platform/system.hpp"
#include "dashboard/dashboard.hpp"
#include "job_selection.hpp"
#include "listen_option.hpp"

#include <rowq/error.hpp>
#include <rowq/internal/input.hpp>
#include <rowq/internal/text.hpp>

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <nlohmann/json.hpp>
#include <unistd.h>

#include <array>
#include <csignal>
#include <cstdlib>
#include <map>
#include <memory>
#include <optional>
#include <set>

namespace rowq::cli {

namespace {

struct UiCommand {
    std::string listen = "127.0.0.1:8642";
    std::optional<std::string> metrics_listen;
    std::optional<std::string> token_file;
    dashboard::DashboardOptions dashboard;
    dashboard::RedactionOptions redaction;
};

// Only a terminal gets a new token, because other output tends to end up in a log.
std::string make_ui_token() {
    if (isatty(STDOUT_FILENO) == 0)
        throw UsageError(
            "without a token, every user of this machine could read and delete jobs, and rowq shows one "
            "of its own only on a terminal; run \"(umask 077; openssl rand -hex 16 >token)\", and "
            "pass --token-file token, or set ROWQ_UI_TOKEN");
    std::array<std::byte, 16> bytes{};
    if (!platform::fill_with_random_bytes(bytes))
        throw std::runtime_error("the system has no random bytes for a token");
    return fmt::format("{:02x}", fmt::join(bytes, ""));
}

// Returns an empty text if none is given. There is no option for the token itself, because other users can read command lines.
std::string read_ui_token(const std::optional<std::string>& file) {
    constexpr std::size_t min_length = 16; // nothing limits the rate of guesses
    const char* const variable = std::getenv("ROWQ_UI_TOKEN");
    if (!file && variable == nullptr) return {};
    std::string token;
    blame_arguments([&] {
        auto input = file ? Input::file(*file, "--token-file: " + *file)
                          : Input::of(variable, "ROWQ_UI_TOKEN");
        token = input.next_line().value_or("");
    });
    // HTTP drops the spaces around a header's value, so no client could send them.
    token.erase(token.find_last_not_of(" \t") + 1).erase(0, token.find_first_not_of(" \t"));
    if (token.size() < min_length)
        throw UsageError(fmt::format(
            "{}: the token needs at least {} characters; make one with \"openssl rand -hex 16\"",
            file ? "--token-file" : "ROWQ_UI_TOKEN", min_length));
    return token;
}

std::string checked_path_prefix(std::string prefix) {
    constexpr const char* allowed =
        "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-._~/";
    if (prefix.ends_with('/')) prefix.pop_back();
    if (prefix.empty()) return prefix;
    if (!prefix.starts_with('/') || prefix.find_first_not_of(allowed) != std::string::npos ||
        (prefix + "/").find("//") != std::string::npos || prefix.find("/.") != std::string::npos)
        throw UsageError("--path-prefix: expected a path such as /admin/rowq");
    return prefix;
}

// The tables that --config names, or only that of --table.
std::vector<std::string> names_to_serve(const GlobalOptions& globals) {
    if (globals.config.empty() || globals.table_given) return {globals.table};
    const auto& config = load_config(globals);
    std::set<std::string> names;
    for (const auto& entry : config.tables) names.insert(entry.first);
    for (const auto& entry : config.routes) names.insert(entry.table);
    for (const auto& entry : config.subscriptions) names.insert(entry.table);
    for (const auto& entry : config.relays) names.insert(entry.table);
    for (const auto& entry : config.limits) names.insert(entry.table);
    for (const auto& entry : config.schedules) names.insert(entry.table);
    const bool names_a_default = globals.table != GlobalOptions().table;
    if (names.empty() || names_a_default) names.insert(globals.table);
    return {names.begin(), names.end()};
}

dashboard::TablesToServe tables_to_serve(const GlobalOptions& globals) {
    std::map<std::string, dashboard::DescribeTable> by_name;
    for (const auto& name : names_to_serve(globals)) {
        auto own = globals;
        own.table = name;
        // Tables are described concurrently, so they must not share this cache.
        own.described_tables = std::make_shared<GlobalOptions::Descriptions>();
        by_name.emplace(name, [own] { return describe(own); });
    }
    return {
        without_file_creation(globals.db), broker_options(globals), std::move(by_name),
        globals.table};
}

// Opens the default table, to fail early for a wrong file or table. A server that is down is no
// reason to fail, and neither is a problem with one of several tables.
void open_if_reachable(dashboard::ServedTables& tables) try {
    static_cast<void>(tables.find().admin.get());
} catch (const Error& error) {
    const bool is_outage =
        error.code() == ErrorCode::connect || error.connection_lost() || error.retryable();
    const bool may_start = is_outage || tables.has_several();
    if (!may_start || error.cause() == ErrorCause::file_not_found) throw;
    print_error(fmt::format("rowq: {}; starting anyway\n", on_one_line(error.what())));
}

// Returns a flag that SIGINT and SIGTERM set.
const platform::PollableFlag& catch_stop_signals() {
    static const auto& requested = *new platform::PollableFlag; // a signal may come during exit()
    for (const int signal : {SIGINT, SIGTERM}) std::signal(signal, [](int) { requested.set(); });
    return requested;
}

void run_ui(const GlobalOptions& globals, const UiCommand& command) {
    const auto endpoint = listen_endpoint(command.listen);
    std::optional<http::Endpoint> metrics_endpoint;
    if (command.metrics_listen)
        metrics_endpoint = listen_endpoint(*command.metrics_listen, "--metrics-listen");
    auto options = command.dashboard;
    options.path_prefix = checked_path_prefix(options.path_prefix);
    options.logs_changes = !globals.quiet;
    options.access.token = read_ui_token(command.token_file);
    options.access.is_token_in_address = options.access.token.empty();
    if (options.access.is_token_in_address) options.access.token = make_ui_token();

    limit_writes_after_stop_signal();
    dashboard::ServedTables tables(tables_to_serve(globals), command.redaction);
    open_if_reachable(tables);
    const auto& stop_requested = catch_stop_signals();
    dashboard::Dashboard site(tables, options);
    const http::Server server(
        endpoint, [&site](const http::Request& request) { return site.handle(request); });
    auto url = fmt::format("http://{}{}/", server.endpoint().to_string(), options.path_prefix);
    if (options.access.is_token_in_address) url += "#token=" + options.access.token;
    nlohmann::json urls{{"url", url}};
    auto text = fmt::format("The dashboard is at {} (Ctrl-C stops it)\n", url);
    std::optional<http::Server> metrics_server;
    if (metrics_endpoint) {
        metrics_server.emplace(*metrics_endpoint, [&site](const http::Request& request) {
            return site.handle_monitoring(request);
        });
        const auto metrics_url =
            fmt::format("http://{}/metrics", metrics_server->endpoint().to_string());
        urls["metrics_url"] = metrics_url;
        text += fmt::format("The metrics are at {}\n", metrics_url);
    }
    if (globals.json)
        print_unbuffered(format_json_line(urls));
    else if (!globals.quiet || options.access.is_token_in_address)
        print_unbuffered(text);

    stop_requested.wait();
    // The server waits for requests in progress. One that is blocked in the database may be
    // abandoned, because the database rolls back its transaction.
    static_cast<void>(std::signal(SIGALRM, [](int) { _exit(0); }));
    alarm(3);
}

} // namespace

void add_ui(CLI::App& app, const GlobalOptions& globals) {
    const auto command = std::make_shared<UiCommand>();
    auto& access = command->dashboard.access;
    auto* ui = app.add_subcommand("ui", "Serve the dashboard and its JSON API, until stopped");
    ui->footer("Example:\n  rowq ui\n"
               "  rowq ui --listen :8642 --token-file /etc/rowq/token --read-only");
    ui->add_option("--listen", command->listen, "HOST:PORT. Default: " + command->listen);
    ui->add_option(
        "--metrics-listen", command->metrics_listen,
        "Serve /metrics and /healthz on this HOST:PORT, without the token. Default: off");
    ui->add_option(
        "--token-file", command->token_file,
        "A file with the token that clients must send. Default: ROWQ_UI_TOKEN, or on a terminal a new one");
    ui->add_flag("--read-only", access.read_only, "Refuse every change");
    auto& redaction = command->redaction;
    auto* redact =
        ui->add_option(
              "--redact", redaction.fields,
              "Hide payload fields whose names contain this text, or '*' for all; may be repeated")
            ->allow_extra_args(false)
            ->delimiter(',');
    ui->add_flag(
          "--show-errors", redaction.shows_errors,
          "With --redact: show errors and diagnoses, although they may quote hidden values")
        ->needs(redact);
    ui->add_option(
          "--allow-host", access.allowed_hosts,
          "A host name by which browsers reach the dashboard; may be repeated")
        ->allow_extra_args(false);
    ui->add_option(
        "--path-prefix", command->dashboard.path_prefix,
        "Serve below this path, such as /rowq, for a reverse proxy");
    ui->callback([&globals, command] { run_ui(globals, *command); });
}

} // namespace rowq::cli
