// rowq doctor: checks a table and its database for known causes of trouble.
#include "admin_session.hpp"
#include "commands/commands.hpp"
#include "dashboard/admin_json.hpp"

#include <rowq/error.hpp>
#include <rowq/internal/database.hpp>
#include <rowq/internal/text.hpp>
#include <rowq/table.hpp>

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <nlohmann/json.hpp>
#include <unistd.h>

#include <algorithm>
#include <fstream>
#include <map>
#include <memory>
#include <sstream>

namespace rowq::cli {

namespace {

struct DoctorCommand {
    bool sql = false;
    std::string max_transaction_age = "5m";
    std::string max_lock_wait = "5s";
    std::string max_due_age = "1m";
    int max_dead_percent = DoctorOptions().max_dead_percent;
};

std::vector<std::string> split_at(const std::string& text, char separator) {
    std::vector<std::string> parts;
    std::istringstream stream(text);
    for (std::string part; std::getline(stream, part, separator);) parts.push_back(part);
    return parts;
}

// Leaves an SQLite file as it is. A writable connection would switch it to WAL, and a read-only one
// would leave the -wal and -shm files of a WAL database behind. Also shortens the wait for a lock.
std::string url_for_doctor(std::string url) {
    const auto parsed = database_info(url);
    if (parsed.file.empty()) return url;
    constexpr std::streamoff write_version = 18; // in the file header; 2 means WAL
    const bool writable = std::ifstream(parsed.file).seekg(write_version).get() == 2 &&
                          !parsed.read_only && ::access(parsed.file.c_str(), W_OK) == 0;
    const auto query = std::min(url.find('?'), url.size());
    auto options = split_at(url.substr(std::min(query + 1, url.size())), '&');
    std::erase_if(options, [](const std::string& option) {
        return option.empty() || option.starts_with("mode=") || option.starts_with("busy_timeout=");
    });
    options.insert(options.end(), {writable ? "mode=rw" : "mode=ro", "busy_timeout=1000"});
    return fmt::format("{}?{}", url.substr(0, query), fmt::join(options, "&"));
}

// The selected table, or with --config and no --table, every table that the file mentions.
std::vector<GlobalOptions> tables_to_examine(const GlobalOptions& globals) {
    std::vector<std::string> names;
    if (!globals.config.empty() && !globals.table_given) {
        const auto& config = load_config(globals);
        for (const auto& entry : config.tables) names.push_back(entry.first);
        for (const auto& route : config.routes) names.push_back(route.table);
        for (const auto& subscription : config.subscriptions) names.push_back(subscription.table);
    }
    if (names.empty()) names.push_back(globals.table);
    std::ranges::sort(names);
    names.erase(std::unique(names.begin(), names.end()), names.end());
    std::vector<GlobalOptions> tables(names.size(), globals);
    for (std::size_t i = 0; i < names.size(); ++i) tables[i].table = names[i];
    return tables;
}

// describe() throws if it cannot tell the table's layout. Admin::doctor() finds out why even
// without a layout, unless the table merely has an unknown one.
DoctorReport examine_undescribed(const GlobalOptions& globals, const Error& error) {
    if (error.code() == ErrorCode::connect)
        return {
            {{"unreachable",
              Severity::error,
              "the database cannot be used, so no other check has run",
              {{"error", error.what()}},
              "check the connection URL, the password and that the database is running"}},
            {"connection"}};
    Broker broker(globals.db, broker_options(globals));
    auto report = Admin(broker, rowq::table(globals.table).id("id")).doctor();
    const auto explains = [](const Finding& finding) {
        return finding.code == "missing_table" || finding.code == "unreachable" ||
               finding.code == "table_locked";
    };
    if (std::ranges::any_of(report.findings, explains)) return report;
    return {{{"invalid_setup", Severity::error, error.what()}}, {"connection", "table"}};
}

DoctorReport examine(GlobalOptions globals, const DoctorOptions& options) {
    try {
        globals.db = url_for_doctor(globals.db);
        return AdminSession(globals).admin.doctor(options);
    } catch (const Error& error) {
        return examine_undescribed(globals, error);
    }
}

void print_untrusted(const std::string& line) { print_line(on_one_line(printable(line))); }

void print_finding(const Finding& finding) {
    print_untrusted(
        fmt::format("{} {}: {}", to_string(finding.severity), finding.code, finding.message));
    for (const auto& [name, value] : finding.evidence)
        print_untrusted(fmt::format("  {}: {}", name, value));
    if (!finding.fix.empty()) print_untrusted("  fix: " + finding.fix);
    print_line("");
}

// Checks that were skipped for the same reason share an entry.
void print_skipped(const std::vector<SkippedCheck>& skipped) {
    std::map<std::pair<std::string, std::string>, std::vector<std::string>> groups;
    for (const auto& one : skipped) groups[{one.reason, one.fix}].push_back(one.check);
    for (const auto& [why, checks] : groups) {
        print_untrusted(fmt::format("skipped {}: {}", fmt::join(checks, ", "), why.first));
        if (!why.second.empty()) print_untrusted("  fix: " + why.second);
        print_line("");
    }
}

void print_report(const GlobalOptions& globals, const DoctorReport& report) {
    if (globals.json) {
        auto object = dashboard::AdminJson::of(report);
        object["table"] = globals.table;
        return print_json(object);
    }
    for (const auto& finding : report.findings) {
        if (!globals.quiet || finding.severity != Severity::info) print_finding(finding);
    }
    if (globals.quiet) return;
    print_skipped(report.skipped);
    const auto count = [&](Severity severity, const char* noun) {
        const auto number = std::ranges::count(report.findings, severity, &Finding::severity);
        return fmt::format("{} {}{}", number, noun, number == 1 ? "" : "s");
    };
    print_untrusted(fmt::format(
        "{} is {}: {}, {}; checks: {} run, {} skipped", globals.table,
        report.healthy() ? "healthy" : "not healthy", count(Severity::error, "error"),
        count(Severity::warning, "warning"), report.checks.size(), report.skipped.size()));
}

// The output is an SQL script with the plans as comments.
void print_statements(GlobalOptions globals) {
    globals.db = url_for_doctor(globals.db);
    for (const auto& [name, sql, plan] : AdminSession(globals).admin.statements()) {
        if (globals.json) {
            print_json({{"table", globals.table}, {"name", name}, {"sql", sql}, {"plan", plan}});
            continue;
        }
        print_untrusted(fmt::format("-- {}: {}", globals.table, name));
        print_line(printable(sql) + ";");
        for (const auto& line : split_at(plan, '\n')) print_untrusted("--   " + line);
        print_line("");
    }
}

void run_doctor(const GlobalOptions& globals, const DoctorCommand& command) {
    const DoctorOptions options{
        parse_duration("--max-transaction-age", command.max_transaction_age),
        parse_duration("--max-lock-wait", command.max_lock_wait),
        parse_duration("--max-due-age", command.max_due_age), command.max_dead_percent};
    bool healthy = true;
    for (const auto& table : tables_to_examine(globals)) {
        if (command.sql) {
            print_statements(table);
            continue;
        }
        const auto report = examine(table, options);
        print_report(table, report);
        healthy = healthy && report.healthy();
    }
    flush_output();
    if (!healthy) throw std::runtime_error("the doctor has found problems");
}

} // namespace

void add_doctor(CLI::App& app, const GlobalOptions& globals) {
    const auto command = std::make_shared<DoctorCommand>();
    auto* doctor = app.add_subcommand(
        "doctor",
        "Check the table, the database and the workers; exit with 1 if there is a problem");
    doctor->footer("Example:\n  rowq doctor\n  rowq doctor --sql");
    doctor->add_flag(
        "--sql", command->sql, "Instead, print the statements that workers run, with their plans");
    doctor->add_option(
        "--max-transaction-age", command->max_transaction_age,
        "Warn about older transactions. Default: 5m");
    doctor->add_option(
        "--max-lock-wait", command->max_lock_wait,
        "Warn about longer waits for locks. Default: 5s");
    doctor->add_option(
        "--max-due-age", command->max_due_age,
        "Warn about jobs that are due for longer, unless a pause or a limit holds them. Default: 1m");
    doctor
        ->add_option(
            "--max-dead-percent", command->max_dead_percent,
            "Warn if a larger share of the latest jobs is dead or expired. Default: 10")
        ->check(CLI::Range(0, 100));
    doctor->callback([&globals, command] { run_doctor(globals, *command); });
}

} // namespace rowq::cli
