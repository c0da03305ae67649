#include "features/history/feature.hpp"

#include "core/storage/db/errors.hpp"
#include "core/storage/query/server_clock.hpp"
#include "features/history/pruner.hpp"
#include "features/history/run_records.hpp"

#include <fmt/format.h>

#include <algorithm>

namespace rowq::detail::history {

using namespace std::chrono_literals;

namespace {

// Passes the settings to one table's recorder, writes its backlog and prunes the history.
class Upkeep final : public control::AgentPart {
public:
    Upkeep(BrokerCore& core, control::TableAgent& agent, Recorder& recorder)
        : agent_(agent),
          recorder_(recorder),
          pruner_(*core.database(), recorder),
          service_(core.shared_runtime(), [this](Time now) { return step(now); }) {}

    void apply(
        const control::SharedState& tables, const control::Directives& directives,
        const db::Result*) override {
        recorder_.configure(tables.schema().statements(), directives.history);
    }
    void set_row_security(bool is_enabled) override { recorder_.set_row_security(is_enabled); }
    void add_problems(std::vector<WorkerProblem>& problems) const override {
        if (auto text = problem(); !text.empty())
            problems.push_back({"history_unwritable", std::move(text)});
    }
    void sign_off() override { recorder_.flush(2s); }
    runtime::Service* service() noexcept override { return &service_; }

private:
    using Time = runtime::Time;
    static constexpr std::chrono::seconds pruning_interval{10};

    Time step(Time now) {
        if (!agent_.has_control_tables()) return runtime::never;
        recorder_.confirm_time();
        recorder_.flush(250ms);
        if (recorder_.dropped() > 0)
            agent_.warn_once(
                "keep records",
                "the history lacks some runs, because the database has rejected their records, or was unable to take them for too long");
        if (const auto error = recorder_.error()) {
            if (!db::is_outage(*error)) agent_.warn_once("write the history", problem());
            // Each attempt puts an error into the server's log. A full disk, however, calls for pruning.
            if (control::is_unavailable(*error)) return now + control::TableAgent::search_interval;
        }
        const Time next_flush = service_.next_tick(control::sync_interval);
        if (!agent_.maintains()) return next_flush;
        if (now < next_pruning_) return std::min(next_flush, next_pruning_);
        bool has_more = false;
        agent_.attempt("prune the history", [&](const auto&) {
            try {
                has_more = pruner_.prune();
            } catch (const Error& error) {
                if (error.code() != ErrorCode::schema)
                    throw; // the first record reports a missing table
            }
        });
        // A backlog leaves the connection free for half of the time.
        if (has_more) return service_.timeline().after_rest(service_.timeline().now() - now);
        next_pruning_ = service_.next_tick(pruning_interval) + control::TableAgent::between_polls;
        return next_flush;
    }

    std::string problem() const {
        const auto error = recorder_.error();
        if (!error) return {};
        const auto tables = agent_.tables();
        std::string hint;
        if (error->code() == ErrorCode::schema)
            hint =
                fmt::format("; run \"{}\"", preflight::command_for("migrate", agent_.table_name()));
        if (error->cause() == ErrorCause::permission_denied && tables)
            hint = "; " + tables->grants();
        return fmt::format(
            "cannot write {}, so jobs finish without a record: {}{}", sql::history_table,
            error->what(), hint);
    }

    control::TableAgent& agent_;
    Recorder& recorder_;
    Pruner pruner_;
    Time next_pruning_{};
    runtime::Service service_;
};

} // namespace

Feature::Feature(BrokerCore& core, control::Feature& control_tables) : core_(core) {
    control_tables.add_to_agents([this](control::TableAgent& agent) {
        return std::make_unique<Upkeep>(core_, agent, *recorders_.at(agent.table_name()));
    });
}

void Feature::extend(consume::SubscriptionConfig& config, const sql::Catalog& catalog) {
    auto& database = *core_.database();
    auto& recorder = recorders_[config.table.name()];
    if (!recorder)
        recorder = std::make_shared<Recorder>(
            database, query::estimated_clock(database), config.table, catalog);
    recorder->confirm_time();
    config.recorder = recorder;
    config.begin_records = [recorder, &table = config.table](const auto& queue, const auto& jobs) {
        begin_records(*recorder, table, queue, jobs);
    };
}

} // namespace rowq::detail::history
