// rowq push: enqueues jobs from an argument or standard input.
#include "base/value_conversions.hpp"
#include "commands/commands.hpp"
#include "db/database.hpp"
#include "line_spool.hpp"

#include <rowq/publisher.hpp>

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include <array>
#include <charconv>
#include <cstdio>
#include <iostream>
#include <iterator>
#include <memory>
#include <optional>

namespace rowq::cli {

namespace {

struct PushCommand {
    std::optional<std::string> queue;
    std::optional<std::string> route;
    std::optional<std::int64_t> priority;
    std::string delay;
    std::vector<std::string> headers;
    std::string payload = "-";
    bool lines = false;
};

// Stores invalid UTF-8 or content with NUL bytes as binary. As text, other readers might truncate
// it.
std::vector<Value> encode_payload(std::string content) {
    std::vector<Value> row;
    if (detail::is_utf8(content) && content.find('\0') == std::string::npos)
        row.emplace_back(std::move(content));
    else
        row.emplace_back(DefaultCodec<Bytes>{}.decode(std::move(content)));
    return row;
}

// Throws if reading standard input failed, so that truncated input is never pushed as a job.
void check_standard_input() {
    if (std::ferror(stdin) != 0)
        throw std::runtime_error("standard input cannot be read: nothing was pushed");
}

std::string single_payload(const PushCommand& command) {
    if (command.payload != "-") return command.payload;
    std::string content(std::istreambuf_iterator<char>(std::cin), {});
    check_standard_input();
    return content;
}

// Reads all input before the transaction begins, so that a slow producer holds no database locks
// and the transaction can be retried.
LineSpool spool_standard_input(const PushCommand& command) {
    if (command.payload != "-")
        throw UsageError("--lines reads standard input: leave the payload out");
    LineSpool lines;
    std::array<char, 65'536> buffer{};
    char last = '\n';
    while (const auto count = std::fread(buffer.data(), 1, buffer.size(), stdin)) {
        lines.append({buffer.data(), count});
        last = buffer[count - 1];
    }
    check_standard_input();
    if (last != '\n') lines.append("\n");
    return lines;
}

std::string id_line(const GlobalOptions& globals, const Id& id) {
    if (!globals.json) return to_string(id) + '\n';
    const auto object = std::visit([](const auto& key) { return nlohmann::json{{"id", key}}; }, id);
    return object.dump(-1, ' ', false, nlohmann::json::error_handler_t::replace) + '\n';
}

PushOptions push_options(const PushCommand& command) {
    PushOptions options;
    options.priority = command.priority;
    if (!command.delay.empty()) options.delay = parse_duration("--delay", command.delay);
    if (command.headers.empty()) return options;
    nlohmann::json headers = nlohmann::json::object();
    for (const auto& header : command.headers) {
        const auto equals = header.find('=');
        if (equals == std::string::npos || equals == 0)
            throw UsageError(fmt::format("--header: \"{}\" is not of the form NAME=VALUE", header));
        headers[header.substr(0, equals)] = header.substr(equals + 1);
    }
    try {
        options.headers = headers.dump();
        return options;
    } catch (const nlohmann::json::exception&) {
        throw UsageError("--header: headers must be UTF-8");
    }
}

void run(const GlobalOptions& globals, const PushCommand& command) {
    const auto options = push_options(command);
    const auto route = resolve_route(globals, command.route, command.queue);
    auto lines = command.lines ? spool_standard_input(command) : LineSpool();
    const auto payload = command.lines ? std::string() : single_payload(command);
    Broker broker(without_file_creation(globals.db), BrokerOptions().clock(database_clock));
    detail::PublisherCore publisher(
        broker, detail::Access::description(route.table), route.queue, false);
    if (command.lines) std::shared_ptr(detail::database_of(broker))->shrink_cache();
    LineSpool output; // printed only after the commit
    publisher.push(
        command.lines ? lines.size() : 1,
        [&](std::size_t row) {
            return encode_payload(command.lines ? lines.line(row) : std::string(payload));
        },
        options,
        [&](std::size_t row, const Id& id) {
            if (row == 0) output = LineSpool();
            if (globals.json || !globals.quiet) output.append(id_line(globals, id));
        });
    for (std::size_t i = 0; i < output.size(); ++i) print_line(output.line(i));
    flush_output();
}

} // namespace

void add_push(CLI::App& app, const GlobalOptions& globals) {
    const auto command = std::make_shared<PushCommand>();
    auto* push = app.add_subcommand("push", "Enqueue a payload, or standard input; prints the ids");
    push->footer(
        "Example:\n  rowq push '{\"to\": \"ada@example.org\"}' --delay 5m\n  ls *.jpg | rowq push --lines --queue images");
    push->add_option(
        "PAYLOAD", command->payload, "The job's payload; omit it or pass - to read standard input");
    auto* queue = push->add_option("--queue", command->queue, "Queue name. Default: default");
    push->add_option(
            "--route", command->route, "A route name from --config, instead of --table and --queue")
        ->excludes(queue);
    push->add_option(
            "--priority", command->priority, "An integer; smaller is claimed first. Default: 0")
        ->check([](const std::string& text) {
            std::int64_t number = 0;
            const auto read = std::from_chars(text.data(), text.data() + text.size(), number);
            return std::string(
                read.ec == std::errc::result_out_of_range
                    ? "a priority must fit in 64 bits: " + text
                    : "");
        });
    push->add_option("--delay", command->delay, "Time until the job is due: 500ms, 30s, 5m, 2h");
    push->add_option(
            "--header", command->headers,
            "NAME=VALUE, may be repeated; workers get them as JSON in ROWQ_HEADERS")
        ->allow_extra_args(false);
    push->add_flag(
        "--lines", command->lines, "Enqueue one job per line of standard input, atomically");
    push->callback([&globals, command] { run(globals, *command); });
}

} // namespace rowq::cli
