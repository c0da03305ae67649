// The resident processes of `rowq work`. Handlers with the same command share them, also across subscriptions.
#pragma once

#include "commands/work_subscriptions.hpp"
#include "handlers/resident/worker_pools.hpp"
#include "handlers/supervisor/supervisor.hpp"

namespace rowq::cli {

namespace resident = handlers::resident;

class Residents {
public:
    // Starts the processes, and waits for the first of each command. Throws if that fails to start.
    // `runs_one_job`: a single worker will do.
    Residents(
        std::span<const WorkSubscription> subscriptions, const HandlerContext& context,
        bool runs_one_job);

    // `options` must be those of a resident handler in one of the subscriptions.
    [[nodiscard]] resident::Supervisor& of(const Config::JobOptions& options) const;

    // Null if nothing in the subscription's worker pool is resident. `work` must be one of the subscriptions.
    [[nodiscard]] std::shared_ptr<resident::ClaimLimit> limit_of(
        const WorkSubscription& work) const;

    // Replaces a resident handler for the remaining jobs with the kinds that its processes have named. Throws if they
    // lack a kind that the subscription gives them.
    void add_kinds(WorkSubscription& work) const;

private:
    using Key = std::tuple<std::string, std::string, std::map<std::string, std::string>>;
    [[nodiscard]] static Key key_of(const Config::JobOptions& options);
    void limit_claims(std::span<const WorkSubscription> subscriptions);

    std::map<Key, std::unique_ptr<resident::Supervisor>> supervisors_;
    std::map<resident::PoolKey, std::shared_ptr<resident::ClaimLimit>> limits_;
};

} // namespace rowq::cli
