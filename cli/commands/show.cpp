// rowq show: prints one job's state, columns and failure history.
#include "base/sanitize_text.hpp"
#include "base/value_conversions.hpp"
#include "commands/commands.hpp"
#include "job_listing.hpp"

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include <algorithm>
#include <memory>

namespace rowq::cli {

namespace {

struct ShowCommand {
    std::string id;
    std::string dead_letter;
};

// Writes binary data in hexadecimal, as PostgreSQL does.
std::string shown_text(const Value& value) {
    auto text = detail::as_text(value).value_or("NULL");
    if (std::holds_alternative<Timestamp>(value)) return text + "Z";
    if (detail::is_utf8(text) && text.find('\0') == std::string::npos) return text;
    std::string hex = "\\x";
    for (const char byte : text) hex += fmt::format("{:02x}", static_cast<unsigned char>(byte));
    return hex;
}

nlohmann::json shown_json(const Value& value) {
    if (std::holds_alternative<Null>(value)) return nullptr;
    if (const auto* flag = std::get_if<bool>(&value)) return *flag;
    if (const auto* integer = std::get_if<std::int64_t>(&value)) return *integer;
    if (const auto* real = std::get_if<double>(&value)) return *real;
    return shown_text(value);
}

void show_as_json(const detail::admin::JobDetails& job) {
    auto object = summary_json(job.summary);
    if (job.summary.payload) object["payload"] = *job.summary.payload;
    for (const auto& [name, value] : job.columns) object["columns"][name] = shown_json(value);
    object["errors"] = nlohmann::json::array();
    for (const auto& failure : job.summary.errors) {
        nlohmann::json entry{
            {"time", failure.time}, {"worker", failure.worker}, {"message", failure.message}};
        if (failure.attempt) entry["attempt"] = *failure.attempt;
        if (!failure.queue.empty()) entry["queue"] = failure.queue;
        object["errors"].push_back(std::move(entry));
    }
    print_json(object);
}

// Indents every line of `text`, so that stored text cannot pass for a field of its own.
void show_field(const std::string& label, std::size_t width, std::string_view text) {
    auto lines = fmt::format("  {:<{}}  ", detail::on_one_line(label), width);
    for (const char c : text) {
        lines += c;
        if (c == '\n') lines.append(width + 4, ' ');
    }
    print_line(detail::printable(lines));
}

void show_as_text(const detail::admin::JobDetails& job, const detail::Table& table, Timestamp now) {
    const auto& row = job.summary;
    std::size_t width = std::string_view("attempt").size();
    for (const auto& column : job.columns) width = std::max(width, column.first.size());
    print_line("JOB");
    show_field("state", width, row.state);
    if (!row.queue.empty()) show_field("queue", width, row.queue);
    if (row.attempt) show_field("attempt", width, std::to_string(*row.attempt));
    if (row.due) show_field("due", width, format_relative_time(*row.due - now));

    print_line("\nCOLUMNS");
    for (const auto& [name, value] : job.columns) {
        const bool is_history = !row.errors.empty() && name == table.column(detail::Role::errors);
        show_field(name, width, is_history ? "(see below)" : shown_text(value));
    }
    if (!row.errors.empty()) print_line("\nFAILURES");
    for (const auto& failure : row.errors) {
        const auto queue = failure.queue.empty() ? "" : ", in queue " + failure.queue;
        show_field(
            failure.attempt ? fmt::format("attempt {}", *failure.attempt) : "attempt", width,
            fmt::format("{} on {}{}\n{}", failure.time, failure.worker, queue, failure.message));
    }
}

void run(const GlobalOptions& globals, const ShowCommand& command) {
    const detail::Table described(describe(globals));
    const auto database = open_database(globals);
    const auto table = table_to_list(*database, described, command.dead_letter);
    const bool moved = !command.dead_letter.empty();
    detail::admin::Selection selection{"", command.dead_letter};
    if (moved) selection.scope = detail::sql::JobScope::dead_letter;
    const auto now = database_time(database);
    const auto job = detail::admin::find_job(*database, table, selection, command.id, now);
    if (!job)
        throw std::runtime_error(fmt::format(
            "there is no job with this id in {}{}{}", moved ? command.dead_letter : table.name(),
            table.condition().empty() ? "" : " that meets the table's where",
            table.keeps_done_jobs() ? "" : "; the table does not keep finished jobs"));
    if (globals.json)
        show_as_json(*job);
    else
        show_as_text(*job, table, now);
    flush_output();
}

} // namespace

void add_show(CLI::App& app, const GlobalOptions& globals) {
    const auto command = std::make_shared<ShowCommand>();
    auto* show = app.add_subcommand("show", "Print a job's state, columns and failure history");
    show->footer("Example:\n  rowq show 17");
    show->add_option("id", command->id, "The job's id")->required();
    show->add_option(
        "--dead-letter", command->dead_letter,
        "Look in this dead-letter queue (a table if there is no queue column)");
    show->callback([&globals, command] { run(globals, *command); });
}

} // namespace rowq::cli
