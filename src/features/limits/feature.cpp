#include "features/limits/feature.hpp"

#include "features/limits/limit_gate.hpp"
#include "features/limits/limit_store.hpp"
#include "features/limits/own_limits.hpp"

#include <rowq/internal/similar_name.hpp>
#include <rowq/internal/text.hpp>

#include <fmt/format.h>

#include <algorithm>

namespace rowq {

namespace detail::limits {

namespace {

// Passes the limits in the control tables to a broker's subscriptions to one table.
class LimitAgent final : public control::AgentPart {
public:
    explicit LimitAgent(control::TableAgent& agent) : agent_(agent) {}

    const db::Query* question(const control::SharedState& tables) override {
        const auto& statements = tables.schema().statements();
        if (std::exchange(schema_, statements.schema()) != statements.schema())
            sql_ = std::make_shared<const sql::LimitSql>(statements);
        return &sql_->select_limits;
    }

    void apply(
        const control::SharedState&, const control::Directives& directives,
        const db::Result* answer) override {
        if (!knows_collations_) pass_on_collations();
        for (const auto& lost : known_.update(decode_limits(*answer)))
            agent_.consumers().front()->reporter().warn(control::warning_about_missing_row(
                lost.per_partition_key ? "per-key limit" : "limit", lost.queue, sql::limits_table,
                "limit --delete"));
        enforce(known_.in_effect(), own_.update(directives.rules));
    }

    // Refuses if a subscription cannot enforce one of its limits.
    void check_start() const override {
        if (problem_) throw Error(*problem_);
    }

    void add_problems(std::vector<WorkerProblem>& problems) const override {
        const std::lock_guard lock(problems_mutex_);
        problems.insert(problems.end(), problems_.begin(), problems_.end());
    }

    void prune() override {
        agent_.attempt("delete the old usage of limits", [](const auto& tables) {
            LimitStore(tables).prune_usage();
        });
    }

private:
    void pass_on_collations() {
        for (auto* consumer : agent_.consumers()) {
            const TableSpec& table = consumer->queue().table;
            LimitGate::of(*consumer).set_collations(
                agent_.collation_of(table, control::key_role(table)),
                table.all_fifo_groups() ? agent_.collation_of(table, Role::queue)
                                        : sql::Collation());
        }
        knows_collations_ = true;
    }

    void enforce(const std::vector<Limit>& limits, std::span<const Limit> changed_own) {
        problem_.reset();
        std::vector<WorkerProblem> problems;
        for (auto* consumer : agent_.consumers()) {
            const auto& queue = consumer->queue();
            auto& gate = LimitGate::of(*consumer);
            const auto is_own_queue = [&](const std::string& name) {
                return agent_.queue_names().match(consumer->config().queue, name);
            };
            const auto own = fit_own_limits(queue, changed_own, is_own_queue);
            if (!own.empty()) consumer->change_gate([&] { return gate.set_own_limits(own); });
            const auto selected =
                select_limits(queue, limits, is_own_queue, gate.queues_with_own_limits());
            if (selected.stop_all()) {
                problem_ = queue.located(Error(ErrorCode::invalid_config, selected.problem));
                problems.push_back(
                    {"limit_unenforceable", selected.problem, consumer->config().queue});
            }
            for (const auto& name : selected.closed_queues)
                problems.push_back({"limit_unenforceable", selected.problem, name});
            const auto set = [&] { return gate.set_limits(selected, sql_); };
            if (!consumer->change_gate(set)) continue;
            if (!selected.closed_queues.empty())
                consumer->reporter().warn(
                    selected.problem + "; until then, that queue's jobs wait");
            if (std::ranges::none_of(selected.all, &Limit::per_partition_key) || !queue.key_plans)
                continue;
            if (queue.table.fair()) continue; // that warns at startup
            if (const auto& advice = queue.key_plans.value().index_advice; !advice.empty())
                consumer->reporter().warn(advice);
        }
        const std::lock_guard lock(problems_mutex_);
        problems_ = std::move(problems);
    }

    control::TableAgent& agent_;
    std::optional<std::string> schema_; // that of `sql_`
    std::shared_ptr<const sql::LimitSql> sql_;
    bool knows_collations_ = false;
    KnownLimits known_;
    OwnLimits own_;
    std::optional<Error> problem_;
    mutable std::mutex problems_mutex_;
    std::vector<WorkerProblem> problems_;
};

} // namespace

Feature::Feature(BrokerCore& core, control::Feature& control_tables)
    : core_(core), control_tables_(control_tables) {
    control_tables.add_to_agents([](auto& agent) { return std::make_unique<LimitAgent>(agent); });
}

void Feature::declare(const TableSpec& table, const Limit& limit) {
    core_.before_start(table.name(), "use Admin::set_limit()", [&] {
        check_limit(table, limit);
        auto& declared = declared_[table.name()];
        if (limit.partition_key)
            declared.of_keys[{limit.queue, *limit.partition_key}] = limit;
        else
            declared.by_subject[limit_subject(limit)] = limit;
        control_tables_.declare(table.name(), declared);
    });
}

void Feature::prepare(consume::SubscriptionConfig& config) {
    config.make_gate = [this, interval = config.options->poll_interval](auto& sender) {
        return std::make_unique<LimitGate>(sender, core_.shared_runtime(), holder_locks_, interval);
    };
}

void Feature::check(const broker::Consumers& consumers) {
    for (const auto& consumer : consumers) {
        const auto& queue = consumer->queue();
        const auto declared = declared_.find(queue.table.name());
        if (declared == declared_.end()) continue;
        std::vector<Limit> all;
        for (const auto& [subject, limit] : declared->second.by_subject) all.push_back(limit);
        const auto selected = select_limits(
            queue, all, [&](const std::string& name) { return name == consumer->config().queue; });
        if (selected.stop_all())
            throw queue.located(Error(ErrorCode::invalid_config, selected.problem));
    }
    for (const auto& [table, declared] : declared_)
        warn_about_misspelt_queues(consumers, table, declared);
}

// A process may declare the limits of queues that others serve, so only a similar name is a sign of a mistake.
void Feature::warn_about_misspelt_queues(
    const broker::Consumers& consumers, const std::string& table, const DeclaredLimits& declared) {
    std::map<std::string, const consume::Consumer*> by_queue;
    std::set<std::string> served;
    for (const auto& consumer : consumers) {
        if (consumer->config().table.name() != table) continue;
        if (consumer->config().queue.empty()) return;
        served.insert(consumer->config().queue);
        by_queue[consumer->config().queue] = consumer.get();
    }
    std::set<std::string> limited;
    for (const auto& [subject, limit] : declared.by_subject) limited.insert(limit.queue);
    for (const auto& [names, limit] : declared.of_keys) limited.insert(limit.queue);
    for (const auto& queue : limited) {
        const std::string similar(by_queue.contains(queue) ? "" : similar_name(queue, served));
        if (similar.empty() || limited.contains(similar)) continue;
        by_queue.at(similar)->reporter().warn(fmt::format(
            R"(a limit is declared for the queue "{}", which this process does not serve, while "{}" has none: check the name)",
            printable(queue), printable(similar)));
    }
}

control::DigestsBySubject Feature::DeclaredLimits::digests() const {
    control::DigestsBySubject all;
    for (const auto& [subject, limit] : by_subject) all[subject] = digest_of(limit);
    return all;
}

void Feature::DeclaredLimits::store(control::SharedState& tables, const Subjects& subjects) {
    for (const auto& [subject, limit] : by_subject) {
        if (subjects.contains(subject)) LimitStore(tables).declare(limit);
    }
    if (of_keys.empty() || has_stored_keys) return;
    tables.rules().write([&](Timestamp now) {
        std::vector<control::Rule> rules;
        for (const auto& [names, limit] : of_keys)
            rules.push_back(rule_for(limit, control::Rule::Subject::declared_limit, now));
        return rules;
    });
    has_stored_keys = true;
}

} // namespace detail::limits

void Broker::limit(const AnyTable& table, const Limit& limit) {
    core_->process().check("broker");
    core_->feature<detail::limits::Feature>().declare(
        detail::TableSpec(detail::Access::description(table)), limit);
}

} // namespace rowq
