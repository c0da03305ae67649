// rowq limit: sets, lists and removes the concurrency and rate limits that all processes share.
#include "admin_session.hpp"
#include "commands/commands.hpp"
#include "dashboard/admin_json.hpp"
#include "handlers/parsing.hpp"
#include "mistakes.hpp"

#include <rowq/internal/text.hpp>

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace rowq::cli {

namespace {

struct LimitCommand {
    std::optional<std::string> queue;
    bool per_partition_key = false;
    std::optional<std::string> partition_key;
    std::optional<std::string> concurrency; // a number or "off"
    std::optional<std::string> rate;        // a rate or "off"
    std::optional<std::int64_t> burst;
    bool remove = false;
};

std::string safe_queue_name(const std::string& queue) { return printable(on_one_line(queue)); }

std::string limit_subject(const GlobalOptions& globals, const Limit& limit) {
    const auto whole = limit.queue.empty() ? "table " + globals.table : "queue " + limit.queue;
    if (limit.partition_key) return safe_queue_name("key " + *limit.partition_key + " of " + whole);
    return safe_queue_name(limit.per_partition_key ? "each key of " + whole : whole);
}

std::string limit_values(const Limit& limit) {
    std::string text;
    if (limit.concurrency) text = fmt::format("{} at once", *limit.concurrency);
    if (limit.rate)
        text += fmt::format(
            "{}{} with a burst of {}", text.empty() ? "" : " and ", to_string(*limit.rate),
            limit.rate->effective_burst());
    return text;
}

std::vector<std::string> limit_cells(const LimitStatus& status) {
    const Limit& limit = status.limit;
    const auto reached = limit.per_partition_key ? fmt::format("{} keys", status.reached)
                         : status.reached > 0    ? "yes"
                                                 : "no";
    return {
        limit.queue.empty() ? "-" : safe_queue_name(limit.queue),
        limit.partition_key       ? safe_queue_name("key " + *limit.partition_key)
        : limit.per_partition_key ? "key"
                                  : "queue",
        limit.concurrency ? std::to_string(*limit.concurrency) : "-",
        limit.concurrency ? std::to_string(status.slots_in_use) : "-",
        limit.rate ? to_string(*limit.rate) : "-",
        limit.rate ? std::to_string(limit.rate->effective_burst()) : "-",
        reached,
        status.declared ? "program" : "operator"};
}

void print_limits(const GlobalOptions& globals, const LimitCommand& command, const Admin& admin) {
    std::vector<std::vector<std::string>> rows;
    for (const auto& status : admin.limits()) {
        if (command.queue && status.limit.queue != *command.queue) continue;
        if (command.per_partition_key && !status.limit.per_partition_key) continue;
        if (command.partition_key && status.limit.partition_key != command.partition_key) continue;
        if (globals.json) print_json(dashboard::limit_json(status));
        rows.push_back(limit_cells(status));
    }
    if (globals.json) return;
    if (!rows.empty())
        print_table(
            {"QUEUE", "PER", "CONCURRENCY", "IN USE", "RATE", "BURST", "REACHED", "SET BY"},
            std::move(rows));
    else if (!globals.quiet)
        print_line("no limits; set one with \"rowq limit --queue NAME --concurrency N\"");
}

std::optional<std::int64_t> parse_concurrency(const std::string& text) {
    if (text == "off") return std::nullopt;
    const auto number = handlers::parse_number<std::int64_t>(text);
    if (number && *number >= 1 && *number <= max_limit) return number;
    throw UsageError(fmt::format(
        "--concurrency must be off or a number from 1 to {}; to start no jobs, use \"rowq pause\"",
        max_limit));
}

std::optional<Limit> stored_limit(const Admin& admin, const Limit& like) {
    for (const auto& status : admin.limits()) {
        if (status.limit.queue == like.queue &&
            status.limit.per_partition_key == like.per_partition_key &&
            status.limit.partition_key == like.partition_key)
            return status.limit;
    }
    return std::nullopt;
}

// Keeps the values that the command does not mention. A new rate resets the burst.
Limit changed_limit(const LimitCommand& command, const Admin& admin, Limit limit) {
    limit = stored_limit(admin, limit).value_or(limit);
    if (command.concurrency) limit.concurrency = parse_concurrency(*command.concurrency);
    if (command.rate) limit.rate.reset();
    if (command.rate && *command.rate != "off")
        limit.rate = parse_option("--rate", parse_rate, *command.rate);
    if (!command.burst) return limit;
    if (!limit.rate) throw UsageError("--burst needs a rate: add --rate, such as --rate 100/m");
    limit.rate->burst = command.burst;
    return limit;
}

void change_limit(const GlobalOptions& globals, const LimitCommand& command, const Admin& admin) {
    Limit limit{resolve_queue(describe(globals), command.queue), command.per_partition_key};
    limit.partition_key = command.partition_key;
    if (!command.remove) limit = changed_limit(command, admin, limit);
    const auto subject = limit_subject(globals, limit);
    auto object = dashboard::limit_json(limit);
    std::string text;
    if (limit.concurrency || limit.rate) {
        admin.set_limit(limit);
        text = fmt::format("limited {} to {}", subject, limit_values(limit));
    } else {
        const bool deleted =
            admin.delete_limit(limit.queue, limit.per_partition_key, limit.partition_key);
        object["deleted"] = deleted;
        text = (deleted ? "deleted the limit of " : "there is no limit for ") + subject;
        if (stored_limit(admin, limit))
            text = fmt::format("{} returns to its declared limit within 10 s", subject);
    }
    if (globals.json)
        print_json(object);
    else if (!globals.quiet)
        print_line(text);
    flush_output();
    if (limit.concurrency || limit.rate) warn_if_unused(globals, admin, command.queue);
}

void run_limit(const GlobalOptions& globals, const LimitCommand& command) {
    const AdminSession session(globals);
    if (command.remove || command.concurrency || command.rate || command.burst)
        change_limit(globals, command, session.admin);
    else
        print_limits(globals, command, session.admin);
    flush_output();
}

} // namespace

void add_limit(CLI::App& app, const GlobalOptions& globals) {
    const auto command = std::make_shared<LimitCommand>();
    auto* limit = app.add_subcommand(
        "limit", "Set or list the concurrency and rate limits that all workers share");
    limit->footer(
        "Without a value or --delete, lists the limits. Values that are not given stay as they are.\n"
        "Examples:\n"
        "  rowq limit --queue emails --concurrency 10 --rate 600/m\n"
        "  rowq limit --queue emails --per-partition-key --concurrency 2\n"
        "  rowq limit --queue emails --partition-key acme --concurrency 5");
    limit->add_option("--queue", command->queue, "The queue. Default: default, or all in a list");
    limit->add_flag(
        "--per-partition-key", command->per_partition_key, "Limit each partition key separately");
    limit
        ->add_option(
            "--partition-key", command->partition_key,
            "Give this key its own values, in place of those for each key")
        ->excludes("--per-partition-key");
    limit->add_option(
        "--concurrency", command->concurrency, "How many jobs may run at once, or off");
    limit->add_option(
        "--rate", command->rate, "How fast jobs may start, such as 100/s or 5/10m, or off");
    limit
        ->add_option(
            "--burst", command->burst,
            "How many jobs may start at once after a quiet time. Default: 0.1 s of the rate")
        ->check(CLI::Range(1, static_cast<int>(max_limit)));
    limit
        ->add_flag(
            "--delete", command->remove,
            "Delete the limit, or return to the one that a running program declares")
        ->excludes("--concurrency", "--rate", "--burst");
    limit->callback([&globals, command] { run_limit(globals, *command); });
}

} // namespace rowq::cli
