// rowq adopt: proposes a description for an existing table.
#include "commands/commands.hpp"
#include "preview_json.hpp"

#include <rowq/broker.hpp>
#include <rowq/internal/adopt.hpp>

#include <nlohmann/json.hpp>

#include <memory>

namespace rowq::cli {

namespace {

struct AdoptCommand {
    std::string table;
    bool cpp = false;
};

void run(const GlobalOptions& globals, const AdoptCommand& command) {
    Broker broker(without_file_creation(globals.db), broker_options(globals));
    const auto proposal = propose_table(broker, command.table);
    if (globals.json) {
        auto questions = nlohmann::json::array();
        for (const auto& open : proposal.questions)
            questions.push_back(
                {{"subject", open.subject},
                 {"text", open.text},
                 {"evidence", open.evidence},
                 {"answers", open.answers}});
        print_json(
            {{"table", command.table},
             {"toml", proposal.toml},
             {"cpp", proposal.cpp},
             {"questions", questions},
             {"preview", proposal.preview ? preview_json(*proposal.preview) : nlohmann::json()},
             {"notes", proposal.notes},
             {"indexes", proposal.indexes}});
    } else {
        print_line(command.cpp ? proposal.cpp : proposal.toml);
    }
    flush_output();
    if (!proposal.questions.empty() && !globals.json && !globals.quiet)
        print_error(
            "rowq: before you use the description, answer its open questions (" +
            std::to_string(proposal.questions.size()) + ")\n");
}

} // namespace

void add_adopt(CLI::App& app, const GlobalOptions& globals) {
    const auto command = std::make_shared<AdoptCommand>();
    auto* adopt = app.add_subcommand(
        "adopt",
        "Print a description of an existing table, with its open questions; changes nothing");
    adopt->footer("Example:\n  rowq adopt task_queue > rowq.toml\n"
                  "  rowq --config rowq.toml --table task_queue work --dry-run");
    adopt->add_option("TABLE", command->table, "The table, or schema.table")->required();
    adopt->add_flag("--cpp", command->cpp, "Print the description in C++ instead of TOML");
    adopt->callback([&globals, command] { run(globals, *command); });
}

} // namespace rowq::cli
