// rowq::core has no features. This file takes their place, and refuses what would need one of them but can be
// expressed without a function that the linker would miss. It is not part of rowq::rowq.
#include "core/engine/broker/broker_core.hpp"
#include "core/engine/preflight/registration_check.hpp"
#include "core/model/lifecycle/encoding.hpp"
#include "core/storage/sql/text.hpp"

#include <fmt/format.h>

#include <algorithm>

namespace rowq::detail::broker {

namespace {

void refuse_if(bool is_used, std::string_view what) {
    if (!is_used) return;
    throw Error(
        ErrorCode::invalid_config,
        fmt::format("rowq::core does not support {}: link rowq::rowq instead", what));
}

class NoKeys final : public KeyedPusher {
public:
    void check(const PushPlan&, std::size_t) const override { refuse_if(true, "unique keys"); }
    PushResults push(
        db::Database&, const PushTransaction&, Inserts&, std::span<const std::string>) override {
        return {};
    }
};

// Keeps a job from running whose row has the mark of a workflow. Settling it as a plain job would ignore its
// deadline, and the jobs that depend on it would take it for deleted.
class MarkedJob final : public consume::Attachment {
public:
    void prepare() override {
        refuse_if(true, "a job with a result, parents, a job group, steps or a deadline");
    }
    std::exception_ptr halted_by() const noexcept override { return nullptr; }
    void close(bool) noexcept override {}
    bool after_open_call(std::function<void()>) override { return false; }
    bool is_overdue() const override { return false; }
    void add_effects(const consume::Decision&, claim::Effects&) noexcept override {}
    void committed(const consume::Decision&) noexcept override {}
};

class Refusals final : public Feature {
public:
    explicit Refusals(BrokerCore& core) : core_(core) {}

    void prepare(consume::SubscriptionConfig& config) override {
        const auto has_hook = [](const auto& kind) { return kind.death_hook_kind.has_value(); };
        refuse_if(config.table.has(Role::unique_key), "a table with a unique key");
        refuse_if(config.options->fair, "fair()");
        refuse_if(config.policies.has_deadlines(), "the option expires");
        refuse_if(std::ranges::any_of(config.handler.kinds, has_hook), "on_death()");
        config.attach = [table = sql::lower(config.table.relation())](Content& job, bool) {
            const auto marker = lifecycle::Marker::take_from(job.headers);
            const bool is_marked = marker && !marker->within(table).is_empty();
            return is_marked ? std::make_shared<MarkedJob>() : nullptr;
        };
    }

    void check(const Consumers& consumers) override {
        for (const auto& [table, poll] : core_.polls()) {
            if (!core_.options().use_control_tables || !has_control_tables(table)) continue;
            throw Error(
                ErrorCode::invalid_config,
                "the table's schema has rowq's control tables, whose pauses, limits and cancel "
                "requests rowq::core would ignore: link rowq::rowq instead, or accept that with "
                "BrokerOptions::use_control_tables(false)")
                .at(table, "");
        }
        // The description of a standard table has gained the unique key from the catalog.
        for (const auto& consumer : consumers) {
            if (!consumer->config().table.has(Role::unique_key)) continue;
            consumer->reporter().warn(
                "rowq::core passes no unique key on to a deferred job: if this queue has unique "
                "jobs, also run a worker that links rowq::rowq");
        }
    }

    void hook_into_pushes(PushHooks& hooks, const TableSpec& table) const override {
        refuse_if(table.has(Role::unique_key), "a table with a unique key");
        hooks.keyed = std::make_unique<NoKeys>();
        hooks.effects = [](const std::vector<Inserts::Settings>& all, const auto&) {
            for (const auto& settings : all)
                refuse_if(
                    needs_effects(settings.options),
                    "a job with a result, parents, a job group or a deadline");
            return nullptr;
        };
    }

private:
    [[nodiscard]] bool has_control_tables(const std::string& table) const {
        auto& database = *core_.database();
        sql::SchemaSql statements(database.kind(), table);
        const auto read = [&](const std::string& text) {
            return preflight::read_schema(database, table, text);
        };
        return preflight::locate(statements, table, sql::registrations_table, read) !=
               preflight::TableAccess::missing;
    }

    BrokerCore& core_;
};

} // namespace

void install_features(BrokerCore& core) { core.install<Refusals>(); }

} // namespace rowq::detail::broker
