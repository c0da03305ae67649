#include "commands/work_residents.hpp"

#include <rowq/internal/text.hpp>

#include <fmt/format.h>

namespace rowq::cli {

namespace {

// What the handlers of one command ask for.
struct Demand {
    Config::JobOptions options; // of the first
    std::map<resident::PoolKey, std::size_t> workers_by_pool = {};

    void add(const WorkSubscription& work, const Config::JobOptions& handler) {
        const auto limits = [](const Config::Handler& one) {
            return std::tie(one.processes, one.max_jobs, one.max_memory);
        };
        if (limits(handler.handler) != limits(options.handler))
            reject_options(
                handler,
                "handlers with the same command share its processes, so give them the same processes, max_jobs and max_memory");
        workers_by_pool[resident::pool_of(work.options)] = resident::pool_size_of(work.options);
    }

    [[nodiscard]] std::size_t workers() const {
        std::size_t sum = 0;
        for (const auto& [pool, count] : workers_by_pool) sum += count;
        return sum;
    }
};

} // namespace

Residents::Key Residents::key_of(const Config::JobOptions& options) {
    return {options.handler.exec.value(), options.handler.cwd, options.handler.env};
}

Residents::Residents(
    std::span<const WorkSubscription> subscriptions, const HandlerContext& context,
    bool runs_one_job) {
    std::map<Key, Demand> demands;
    for (const auto& work : subscriptions) {
        for (const auto& one : all_job_options(work.options)) {
            if (!is_resident(one)) continue;
            check_job_options(work, one);
            demands.try_emplace(key_of(one), Demand{one}).first->second.add(work, one);
        }
    }
    const auto warn = [log = context.log](const std::string& text) {
        log(LogLevel::warning, text);
    };
    for (const auto& [key, demand] : demands) {
        const auto& handler = demand.options.handler;
        const auto workers = runs_one_job ? 1 : demand.workers();
        supervisors_[key] = std::make_unique<resident::Supervisor>(
            context.watchdog,
            resident::ResidentCommand{
                .command = command_of(demand.options, context.globals),
                .workers = workers,
                .processes = std::min(handler.processes.value_or(workers), workers),
                .max_jobs = handler.max_jobs.value_or(0),
                .max_memory = handler.max_memory.value_or(0)},
            resident::Workers::Options{
                context.grace, context.is_stopping, context.settlements, warn},
            context.log);
    }
    for (const auto& [key, supervisor] : supervisors_)
        static_cast<void>(supervisor->wait_for_hello());
    limit_claims(subscriptions);
}

// Claims follow the subscription's own resident command. If it has none, they follow those of all its kinds.
void Residents::limit_claims(std::span<const WorkSubscription> subscriptions) {
    struct Pool {
        std::size_t size = 0;
        std::set<Key> commands;
        bool has_other_handlers = false;
    };
    std::map<resident::PoolKey, Pool> pools;
    for (const auto& [table, options] : subscriptions) {
        auto& pool = pools[resident::pool_of(options)];
        pool.size = resident::pool_size_of(options);
        for (const auto& one : all_job_options(options)) {
            if (is_resident(one) && (!is_resident(options) || key_of(one) == key_of(options)))
                pool.commands.insert(key_of(one));
            else
                pool.has_other_handlers = true;
        }
    }
    for (const auto& [key, pool] : pools) {
        if (pool.commands.empty()) continue;
        limits_[key] = std::make_shared<resident::ClaimLimit>(pool.size, pool.has_other_handlers);
        for (const auto& command : pool.commands)
            supervisors_.at(command)->workers->report_to(limits_[key]);
    }
}

std::shared_ptr<resident::ClaimLimit> Residents::limit_of(const WorkSubscription& work) const {
    const auto found = limits_.find(resident::pool_of(work.options));
    return found == limits_.end() ? nullptr : found->second;
}

resident::Supervisor& Residents::of(const Config::JobOptions& options) const {
    return *supervisors_.at(key_of(options));
}

void Residents::add_kinds(WorkSubscription& work) const {
    auto& options = work.options;
    for (const auto& kind : options.kinds) {
        if (is_resident(kind) && !of(kind).wait_for_hello().handles(kind.name))
            reject_options(
                kind,
                fmt::format(
                    R"(the resident process does not handle the kind "{}": check its spelling)",
                    kind.name));
    }
    if (!is_resident(options)) return;
    const auto hello = of(options).wait_for_hello();
    if (!hello.kinds) return;
    if (!work.table.has(Role::kind)) {
        if (hello.handles("")) return;
        reject_options(
            options,
            fmt::format(
                R"({} has no kind column, so the resident process must handle the kind "")",
                work.table.name()));
    }
    std::set<std::string> taken;
    for (const auto& kind : options.kinds) {
        taken.insert(kind.name);
        taken.insert(kind.aliases.begin(), kind.aliases.end());
    }
    for (const auto& name : *hello.kinds) {
        if (!taken.contains(name)) options.kinds.push_back(options.kind(name));
    }
    options.handler = {};
}

} // namespace rowq::cli
