// The push of jobs that keep a result, have parents or a deadline, or belong to a job group.
#include "features/workflow/push.hpp"

#include "core/engine/broker/broker_core.hpp"
#include "core/foundation/base/value_conversions.hpp"
#include "core/storage/query/server_clock.hpp"
#include "features/workflow/run.hpp"
#include "features/workflow/sql/job_groups.hpp"
#include "features/workflow/sql/jobs.hpp"
#include "features/workflow/sql/promises.hpp"
#include "features/workflow/sql/waits.hpp"
#include "features/workflow/wakeups.hpp"

#include <fmt/format.h>

#include <algorithm>

namespace rowq::detail::workflow {

using sql::WorkflowSql;

namespace {

std::optional<std::chrono::milliseconds> in_milliseconds(const std::optional<Duration>& span) {
    if (!span) return std::nullopt;
    return std::chrono::ceil<std::chrono::milliseconds>(*span);
}

bool has_parents(const PushOptions& options) {
    return !options.after.empty() || options.after_job_group;
}

const Run* run_of_open_step(std::string_view table) {
    if (Run::in_step == nullptr || Run::in_step->store.described().name() != table) return nullptr;
    return Run::in_step;
}

// A dependent is inserted as waiting. If its parents turn out to be done, it is woken before the commit.
class WorkflowPush final : public PushEffects {
public:
    WorkflowPush(
        std::shared_ptr<Store> store, std::vector<Inserts::Settings>& settings, const Read& read)
        : store_(std::move(store)), sql_(store_->statements(read)) {
        std::vector<Inserts::Settings> marked;
        for (const auto& one : settings) {
            auto options = one.options;
            const auto& plan = plans_.emplace_back(needs_effects(options) ? plan_for(one) : Plan());
            if (needs_effects(options))
                options.headers = plan.marker.added_to(options.headers.value_or(Headers()));
            // By a clock that is ahead, the job could become due only after its deadline.
            if (options.expires && options.delay) options.due_at = now_ + *options.delay;
            if (plan.marker.has_parents) options.due_at = lifecycle::waiting_time;
            marked.push_back({one.queue, options, {store_->described(), one.queue, options, 1}});
        }
        settings = std::move(marked);
    }

    claim::Effects effects_for(db::Transaction& in, std::span<const Job> jobs) override {
        std::set<std::string> groups, parents;
        Names dependents;
        for (const auto& job : jobs) {
            const auto& plan = plan_of(job);
            if (!plan.marker.job_group.empty()) groups.insert(plan.marker.job_group);
            parents.insert(plan.parents.begin(), plan.parents.end());
            if (plan.marker.has_parents) dependents.push_back(store_->key_of(job.id));
        }
        Effects effects;
        for (const auto& group : groups) join_job_group(in, group);
        const Names parent_owners(parents.begin(), parents.end());
        // The rows come first, because a parent that leaves the table stores its incarnation in its promise.
        const auto newest = Reader(*store_, &in).newest_jobs(parent_owners);
        auto known = hold(in, parent_owners);
        for (const auto& [parent, job] : newest) {
            // The promise under a parent's id may be that of an earlier job.
            if (!known.contains(parent) || !job.has_result_of(known.at(parent).incarnation))
                store_->reject_unknown(parent);
            if (!job.incarnation.empty()) known.at(parent).incarnation = job.incarnation;
        }
        for (const auto& one : parents) {
            if (!known.contains(one) ||
                (one.starts_with(owner::job_group) && known.at(one).state == ResultState::deleted))
                store_->reject_unknown(one);
        }
        for_each_page(dependents, [&](auto page) { // left by earlier jobs with these ids
            for (const auto& wait :
                 WorkflowSql::read_waits(store_->read(in, sql::waits_of(sql_, page, false))))
                effects.push_back(store_->bound(sql::remove_wait(sql_, wait)));
        });
        latest_owners_.clear();
        for (const auto& job : jobs) add_promise(job, effects);
        for (const auto& job : jobs) add_waits(job, known, effects);
        for (const auto& job : jobs) {
            if (const auto deadline = plan_of(job).marker.expires_at)
                watch_deadline(*store_, store_->key_of(job.id), *deadline, now_, effects);
        }
        if (pusher_ != nullptr) link_to_pusher(in, jobs, effects);
        return effects;
    }

    // The caller expects the result or the membership that it has asked for, so the existing job must have it.
    void check_duplicates(db::Transaction& in, std::span<const Duplicate> kept) override {
        if (!plans_.front().marker.keep_result) return;
        const auto& group = plans_.front().marker.job_group;
        Names owners;
        for (const auto& job : kept) {
            if (!job.row_keeps_result || !group.empty())
                owners.push_back(owner::of(owner::job, store_->key_of(job.id)));
        }
        auto known = hold(in, owners);
        for (const auto& one : owners) {
            if (group.empty() && !known.contains(one))
                store_->reject(fmt::format(
                    "the push asks for a result, but is a duplicate of job {}, for which none is kept: "
                    "give all pushes of this unique key a keep_result (--result) that is at least as long as their window",
                    owner::subject(one)));
            if (!group.empty() && known[one].job_group != group)
                store_->reject(fmt::format(
                    "job {} has this unique key but is not a member of the job group \"{}\", which would "
                    "not wait for it: put the job group's name into the key",
                    owner::subject(one), group));
        }
    }

    // The insert of a promise is the only check of a reused id, because a read would cost every push a round trip.
    std::optional<Error> explain(const Error& failure) override try {
        if (failure.cause() != ErrorCause::duplicate) return std::nullopt;
        std::vector<Promise> kept;
        for_each_page(latest_owners_, [&](auto page) {
            if (kept.empty())
                kept = WorkflowSql::read_promises(
                    store_->read(sql::select_promises(sql_, page, false)));
        });
        if (kept.empty()) return std::nullopt;
        const auto repair = sql::raise_id_sequence(sql_);
        return Error(
            ErrorCode::schema,
            fmt::format(
                "the job would get the id {}, and replace the result that is kept for an earlier job: {}",
                owner::subject(kept.front().owner),
                repair
                    ? "use each id once or, if the sequence was reset as by TRUNCATE, raise it above the old ids with: " +
                          *repair
                    : "give each job an id of its own"));
    } catch (const Error&) {
        return std::nullopt;
    }

    void committed() noexcept override { resolve_now(*store_, rechecks_); }

private:
    struct Plan {
        Marker marker = {};
        Names parents = {}; // owners
        Wait::Relation relation = {};
        Timestamp due_at = {};
        std::string queue = {}, kind = {};
    };

    [[nodiscard]] const Plan& plan_of(const Job& job) const {
        return plans_[plans_.size() > 1 ? job.index : 0];
    }

    [[nodiscard]] Timestamp due_time(const PushOptions& options) const {
        return options.due_at.value_or(
            broker_now_ + options.delay.value_or(std::chrono::seconds(0)));
    }

    void check(const PushOptions& options) const {
        const auto& table = sql_.table().table;
        if (!table.has(Role::headers))
            store_->reject(
                "a job with a result, parents, a job group or a deadline is marked by a header, "
                "but the table's description has no headers column: add one");
        if (options.keep_result)
            store_->check_duration("the time to keep a result", *options.keep_result);
        if (options.expires) store_->require_steps();
        for (const auto& group : {options.job_group, options.after_job_group}) {
            if (group) store_->check_name("a job group", *group);
        }
        if (options.run_anyway && !has_parents(options))
            store_->reject(
                "run_anyway (--run-anyway) is for a job with parents: name them, or omit it");
        if (!has_parents(options)) return;
        store_->require_waiting();
        if (options.after.size() > max_parents)
            store_->reject(
                fmt::format("a job can have at most {} parents: use a job group", max_parents));
        if (options.job_group && options.job_group == options.after_job_group)
            store_->reject("a job cannot wait for a job group of which it is a member");
        if (!options.run_anyway && !table.has_dead_state())
            store_->reject(
                "a job dies with its parent, but this table cannot mark jobs as dead: describe "
                "a failed_at column or a dead status, or set run_anyway (--run-anyway)");
    }

    [[nodiscard]] Plan plan_for(const Inserts::Settings& settings) const {
        const auto& options = settings.options;
        check(options);
        Plan plan{
            .marker =
                {.keep_result = in_milliseconds(options.keep_result),
                 .result_is_optional = options.job_group && !options.keep_result,
                 .has_parents = has_parents(options),
                 .job_group = options.job_group.value_or("")},
            .relation = options.run_anyway ? Wait::Relation::after_any : Wait::Relation::after,
            .due_at = sql_.table()
                          .table.time(Role::due_at)
                          .round_due_time(due_time(options), broker_now_),
            .queue = settings.queue,
            .kind = shortened(options.kind.value_or(""), max_name_bytes)};
        if (plan.marker.result_is_optional) plan.marker.keep_result = default_keep_result;
        if (options.expires) {
            plan.marker.expires_at = now_ + *options.expires;
            plan.marker.table = sql::lower(store_->described().relation());
        }
        for (const auto& parent : options.after) {
            auto name = owner::of(owner::job, store_->key_of(parent));
            if (std::ranges::count(plan.parents, name) == 0)
                plan.parents.push_back(std::move(name));
        }
        if (options.after_job_group)
            plan.parents.push_back(owner::of(owner::job_group, *options.after_job_group));
        return plan;
    }

    // A member that adds others is pending until they have been committed, so its group cannot be
    // complete in between.
    void join_job_group(db::Transaction& in, const std::string& name) const {
        const Names key{owner::of(owner::job_group, name)};
        const Effects calls{
            store_->open_job_group(name),
            store_->bound(sql::select_promises(sql_, key, false, sql::PromiseLock::shared))};
        const auto found = WorkflowSql::read_promises(in.run(claim::effect_calls(calls))[1]);
        const auto state = found.empty() ? ResultState::deleted : found.front().state;
        if (state == ResultState::pending) return;
        if (state == ResultState::done && has_unfinished_member(in, name)) return;
        store_->reject(fmt::format(
            "the job group \"{}\" is {}, and takes no more members: use a new name", name,
            state == ResultState::cancelled ? "cancelled" : "complete"));
    }

    // Plain SQL may have revived a member without changing its promise. On a server, the broker looks
    // for that, because an application's client cannot send a list of ids.
    [[nodiscard]] bool has_unfinished_member(db::Transaction& in, const std::string& group) const {
        if (store_->read(in, sql::sample_members(sql_, group, std::array{ResultState::pending}, 1))
                .rows() > 0)
            return true;
        Reader reader(*store_, sql_.table().dialect.capabilities().single_writer ? &in : nullptr);
        const auto member = reader.find_blocking_member(group);
        return member && member->state == ResultState::pending;
    }

    // Keeps retention away until the commit. On MySQL, the second read takes the locks, and also sees
    // the parents that are newer than the caller's snapshot.
    [[nodiscard]] Promises hold(db::Transaction& in, Names owners) const {
        Promises known;
        const auto read = [&](sql::PromiseLock lock) {
            for_each_page(owners, [&](auto page) {
                for (const auto& one : page) known.erase(one);
                for (const auto& one : WorkflowSql::read_promises(
                         store_->read(in, sql::select_promises(sql_, page, false, lock))))
                    known[one.owner] = one;
            });
        };
        read(sql::PromiseLock::against_deletion);
        std::erase_if(owners, [&](const std::string& one) {
            return known.contains(one) && known.at(one).state == ResultState::pending;
        });
        if (const auto can = sql_.table().dialect.capabilities();
            !can.key_share_locks && !can.single_writer)
            read(sql::PromiseLock::shared);
        return known;
    }

    void add_promise(const Job& job, Effects& effects) {
        const auto& plan = plan_of(job);
        if (!plan.marker.keep_result) return;
        const auto now = store_->now();
        effects.push_back(Store::insert(
            sql_.new_promises,
            Promise{
                .owner = latest_owners_.emplace_back(owner::of(owner::job, store_->key_of(job.id))),
                .changed_at = now,
                .keep = *plan.marker.keep_result,
                .check_at = now + default_keep_result,
                .ordinal = store_->next_serial(),
                .job_group = plan.marker.job_group,
                .queue = plan.queue,
                .kind = plan.kind}));
    }

    void add_waits(const Job& job, const Promises& known, Effects& effects) {
        const auto& plan = plan_of(job);
        if (plan.parents.empty()) return;
        const bool is_ready = std::ranges::all_of(plan.parents, [&](const std::string& one) {
            return one.starts_with(owner::job) && known.at(one).state == ResultState::done;
        });
        Wait wait{
            .job = store_->key_of(job.id),
            .relation = plan.relation,
            .version = is_ready ? 0 : store_->next_serial(),
            .due_at = plan.due_at,
            .check_at = is_ready ? now_ + recheck_interval : never_checked};
        for (const auto& parent : plan.parents) {
            if (parent == owner::of(owner::job, wait.job))
                store_->reject("a job cannot be its own parent");
            wait.owner = parent;
            wait.awaited_incarnation = known.at(parent).incarnation;
            ++wait.ordinal;
            effects.push_back(Store::insert(sql_.replace_waits, wait));
        }
        if (is_ready)
            return effects.push_back(store_->bound(
                sql::change_job(sql_, lifecycle::State::due),
                {.id = job.id, .due_at = plan.due_at}));
        recheck_job(*store_, wait.job, effects);
        if (rechecks_.size() < page_size) rechecks_.insert(owner::of(recheck_prefix, wait.job));
    }

    // A job that pushes children in a step may await them much later.
    void link_to_pusher(db::Transaction& in, std::span<const Job> jobs, Effects& effects) const {
        Names children;
        for (const auto& job : jobs) {
            const auto& marker = plan_of(job).marker;
            if (marker.keep_result && marker.job_group.empty())
                children.push_back(owner::of(owner::job, store_->key_of(job.id)));
        }
        auto rows = Reader(*store_, &in).newest_jobs(children);
        std::set<std::string> linked;
        Wait wait{
            .job = store_->key_of(pusher_->id),
            .check_at = store_->now() + recheck_interval,
            .job_incarnation = pusher_->incarnation()};
        for (const auto& job : jobs) {
            const auto& marker = plan_of(job).marker;
            if (!marker.keep_result) continue;
            wait.owner = marker.job_group.empty() ? owner::of(owner::job, store_->key_of(job.id))
                                                  : owner::of(owner::job_group, marker.job_group);
            wait.ordinal = store_->next_serial();
            wait.awaited_incarnation = rows[wait.owner].incarnation;
            if (linked.insert(wait.owner).second)
                effects.push_back(Store::insert(sql_.add_waits, wait));
        }
    }

    const std::shared_ptr<Store> store_;
    const WorkflowSql& sql_;
    const Timestamp now_ = store_->now(), broker_now_ = store_->broker_time();
    const Run* const pusher_ = run_of_open_step(store_->described().name());
    std::vector<Plan> plans_; // like Inserts::settings
    std::set<std::string> rechecks_;
    Names latest_owners_; // of the promises that the last call of effects_for() adds
};

} // namespace

PushEffects::Source push_effects(const std::shared_ptr<Store>& store) {
    return [store](
               std::vector<Inserts::Settings>& settings,
               const PushEffects::Read& read) -> std::shared_ptr<PushEffects> {
        if (std::ranges::none_of(settings, needs_effects, &Inserts::Settings::options))
            return nullptr;
        store->confirm_time(read);
        return std::make_shared<WorkflowPush>(store, settings, read);
    };
}

PushEffectsByTable push_effects_of(BrokerCore& core) {
    return [database = std::weak_ptr(core.database()),
            clock = query::estimated_clock(*core.database()), broker_clock = core.clock(),
            notifier = std::weak_ptr(core.notifier())](const TableSpec& table) {
        return push_effects(
            std::make_shared<Store>(database, clock, notifier, table, broker_clock));
    };
}

} // namespace rowq::detail::workflow
