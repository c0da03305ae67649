// How features take part in a push.
#pragma once

#include "core/engine/publish/declared_types.hpp"
#include "core/engine/publish/inserts.hpp"
#include "core/engine/publish/push_plan.hpp"
#include "core/engine/transition/transitions.hpp"

namespace rowq::detail {

// What a feature outside the core writes in the transaction of one push.
class PushEffects {
public:
    struct Job {
        std::size_t index; // within the push
        Id id;
    };
    // An existing job that a unique push keeps in place of its own.
    struct Duplicate {
        Id id;
        bool row_keeps_result; // false also if only a deduplication window has named the job
    };
    using Read = std::function<db::Result(const std::string& statement)>; // to inspect the schema
    // Called before each push, and may change its settings. Returns null if it has nothing to write.
    using Source =
        std::function<std::shared_ptr<PushEffects>(std::vector<Inserts::Settings>&, const Read&)>;

    virtual ~PushEffects() = default;
    // Called after these jobs were inserted, and again if the transaction is retried. May read and
    // lock rows. An Error undoes the push.
    [[nodiscard]] virtual claim::Effects effects_for(
        db::Transaction& in, std::span<const Job> jobs) = 0;
    // Throws Error if a unique push must not keep these existing jobs in place of its own.
    virtual void check_duplicates(db::Transaction& in, std::span<const Duplicate> kept) = 0;
    // Called after the push has failed. Returns a better error if one of the effects was the cause.
    [[nodiscard]] virtual std::optional<Error> explain(const Error& failure) = 0;
    // Not called if the application commits the transaction itself.
    virtual void committed() noexcept = 0;
};

// Where a push with keys writes.
struct PushTransaction {
    std::function<void(const db::Database::Work&)> run;
    // Calls its argument with a function that reads the catalog.
    std::function<void(const std::function<void(const PushEffects::Read&)>&)> inspect;
    // The connection is a handler's or the application's. It may have an old snapshot, uncommitted
    // jobs, or the claim of an existing job.
    bool is_callers = false;
    bool stays_open = false;      // the caller commits after the push
    bool survives_errors = false; // a failed run() leaves the transaction as it was
    PushEffects* effects = nullptr;
    const transition::TransitionEffects& transition_effects; // for the jobs that it replaces
};

// Inserts the jobs that have unique keys, in place of the plain statements. Thread safe.
class KeyedPusher {
public:
    virtual ~KeyedPusher() = default;
    // Throws `invalid_config` if the plan's keys or their options are invalid. Does no I/O.
    virtual void check(const PushPlan& plan, std::size_t jobs) const = 0;
    [[nodiscard]] virtual PushResults push(
        db::Database& database, const PushTransaction& transaction, Inserts& inserts,
        std::span<const std::string> keys) = 0;
};

// What the features add to one publisher; see broker::Feature. They may outlive the broker. Both libraries set
// `effects` and `keyed`, if only to refuse.
struct PushHooks {
    PushEffects::Source effects = {};
    transition::TransitionEffects transition_effects = {};
    std::unique_ptr<KeyedPusher> keyed = {};
    std::shared_ptr<DeclaredTypes> types = {}; // the broker sets this one
};
[[nodiscard]] PushHooks push_hooks_of(Broker& broker, const TableSpec& table);

} // namespace rowq::detail
