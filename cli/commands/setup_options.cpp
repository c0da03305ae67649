#include "commands/setup_options.hpp"

#include <rowq/internal/text.hpp>

#include <fmt/format.h>
#include <nlohmann/json.hpp>

namespace rowq::cli {

void ClaimOptions::add_to(CLI::App& command, const std::string& claim_help) {
    command.add_option("--claim", claim_, claim_help)
        ->check(CLI::IsMember({"lease", "row-lock", "advisory"}));
    command.add_option(
        "--lock-key", lock_key_,
        "Advisory lock key, e.g. \"account-{queue}\". Default: one key per job");
    command
        .add_option(
            "--order", order_,
            "Make all workers run the jobs of each partition key or queue one at a time, in order")
        ->check(CLI::IsMember(
            {"none", "key", "key-skip-dead", "key-relaxed", "queue", "queue-skip-dead",
             "queue-relaxed"}));
}

StandardTableOptions ClaimOptions::for_table(const std::string& table) const {
    StandardTableOptions options{table, parse_claim_strategy(claim_.value_or("lease")).value()};
    options.lock_key = lock_key_.value_or("");
    if (order_) options.order = parse_ordering(*order_).value();
    const bool advisory = options.claim == ClaimStrategy::advisory;
    if (lock_key_ && !advisory)
        throw UsageError(
            "--lock-key: only the advisory strategy has a lock key; add --claim advisory");
    if (order_.value_or("none") != "none" && advisory)
        throw UsageError(
            "--order: the advisory strategy keeps no order; use --claim lease or --claim row-lock");
    return options;
}

Registration ClaimOptions::registration() const {
    const auto options = for_table("");
    return {options.claim, options.lock_key, parse_ordering(order_.value_or(""))};
}

void add_replication_flag(CLI::App& command, bool& allowed) {
    command.add_flag(
        "--allow-replication", allowed,
        "Create tables even if a PostgreSQL publication would include them.\n"
        "A logical replica that lacks them then stops");
}

void DdlOptions::add_to(CLI::App& command) {
    command.add_flag("--print", print, "Print the SQL without connecting to the database");
    add_lock_timeout(command);
    add_replication_flag(command, allow_replication);
}

void DdlOptions::add_lock_timeout(CLI::App& command) {
    command.add_option_function<std::string>(
        "--lock-timeout",
        [this](const std::string& given) {
            lock_timeout = parse_duration("--lock-timeout", given);
            if (lock_timeout.count() < 1 || lock_timeout > std::chrono::hours(24))
                throw UsageError("--lock-timeout must be between 1ms and 24h");
        },
        "How long a statement may wait for another session's lock. Default: 10s");
}

Broker DdlOptions::open(const GlobalOptions& globals) const {
    struct Warnings final : Observer {
        void on(const BrokerEvent& event) noexcept override {
            if (event.type == BrokerEvent::Type::warning)
                print_error(
                    fmt::format("rowq: warning: {}\n", on_one_line(std::string(event.text))));
        }
    };
    std::string url = globals.db;
    // SQLite can already wait for a lock while it opens the file.
    if (url.starts_with("sqlite:") && url.find("busy_timeout=") == std::string::npos)
        url += fmt::format(
            "{}busy_timeout={}", url.find('?') == std::string::npos ? '?' : '&',
            lock_timeout.count());
    return Broker(
        url, broker_options(globals)
                 .statement_timeout(std::chrono::seconds(30) + lock_timeout)
                 .observer(std::make_shared<Warnings>()));
}

std::string database_name(const GlobalOptions& globals) { return database_info(globals.db).name; }

void print_ddl(const GlobalOptions& globals, const std::vector<std::string>& statements) {
    for (const auto& statement : statements)
        globals.json ? print_json({{"ddl", statement}}) : print_line(statement + ";");
}

} // namespace rowq::cli
