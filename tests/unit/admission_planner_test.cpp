// A fleet of planners works on an endless backlog, with simulated time and rows of usage.
#include "engine/admission/planner.hpp"

#include <gtest/gtest.h>

#include <algorithm>
#include <list>
#include <random>

namespace rowq::detail::admission { namespace {

using namespace std::chrono_literals;

struct PlannedJob final : claim::ClaimedJob {
    explicit PlannedJob(const std::string& key) : ClaimedJob(Content{}) {
        content.queue = "q";
        content.partition_key = key;
    }
    void open_transaction() override {}
};

struct PlannedLoad {
    std::vector<Limit> limits;
    std::size_t processes = 16;
    std::size_t workers = 8;
    std::size_t keys = 25;
    std::size_t max_claim = SIZE_MAX; // 1 for row and advisory locks
    std::chrono::milliseconds job_time = 200ms;
    bool names_keys = true;
    bool has_faults = false; // claims find too few jobs, jobs are released, and replies are lost
    std::uint32_t seed = 1;
};

// Checks each start of a job against the limits.
class PlannedFleet {
public:
    using Time = Planner::Time;

    explicit PlannedFleet(PlannedLoad load) : load_(std::move(load)) {
        for (std::uint32_t id = 1; id <= load_.processes; ++id) {
            processes_.push_back({id, Planner({.can_name_keys = load_.names_keys, .seed = id})});
            processes_.back().planner.set_limits({load_.limits});
        }
    }

    void run(std::chrono::milliseconds time, bool claims = true) {
        starts = round_trips = 0;
        for (const Time end = now_ + time; now_ < end; now_ += 1ms) {
            for (auto& process : processes_) {
                finish_jobs(process);
                if (claims && now_ >= process.next_claim && process.jobs.size() < load_.workers)
                    claim(process);
                if (now_.time_since_epoch() % LimitAccount::linger == 0ms) maintain(process);
            }
        }
    }
    [[nodiscard]] bool holds_slots() const {
        return std::ranges::any_of(rows_, [](auto& row) { return row.second.slots() > 0; });
    }
    [[nodiscard]] bool settles_at_once() const {
        return std::ranges::any_of(
            processes_, [&](auto& one) { return one.planner.restrictions(now_).settles_at_once; });
    }

    double starts = 0;
    double round_trips = 0; // without settlements

private:
    struct Process {
        std::int64_t id;
        Planner planner;
        std::multimap<Time, std::unique_ptr<claim::ClaimedJob>> jobs = {}; // by their end
        Time next_claim = {};
    };
    struct Use {
        std::int64_t running = 0;
        Time paid_until = {}; // when the starts so far would have ended at exactly the rate
    };

    [[nodiscard]] bool fault() { return load_.has_faults && random_() % 8 == 0; }
    [[nodiscard]] Use& use_of(const Limit& limit, const claim::ClaimedJob& job) {
        return uses_[limit.per_partition_key ? *job.content.partition_key : ""];
    }

    // Raises `trips` to what the synchronization takes.
    LimitAccount::Grant sync(Process& process, const AccountId& id, std::int64_t jobs, int& trips) {
        auto& account = process.planner.book().account(id);
        const Timestamp time(std::chrono::floor<Timestamp::duration>(now_.time_since_epoch()));
        const auto update = account.plan(rows_[id], time, {process.id}, jobs);
        rows_[id] = update.usage;
        trips = std::max(trips, update.changed ? 2 : 1);
        if (jobs == 0 || !fault()) return account.commit(update, now_, now_);
        account.fail(now_);
        return {.retry_at = now_ + 10ms};
    }
    void maintain(Process& process, int trips = 0) {
        const bool for_claim = trips > 0;
        for (const auto& [id, account] : process.planner.book().accounts()) {
            if (account.needs_sync(now_, false) || (for_claim && account.joins_sync(now_)))
                sync(process, id, 0, trips);
        }
        round_trips += trips;
    }
    void reserve(Process& process, ClaimPlan& plan) {
        int trips = 0;
        for (auto& [id, entry] : plan.allowance.entries) {
            if (entry.asked == 0) continue;
            auto grant = process.planner.book().account(id).try_reserve(entry.asked, now_);
            if (!grant) grant = sync(process, id, entry.asked, trips);
            entry.answer(*grant);
        }
        if (trips > 0) maintain(process, trips);
    }

    void take_turns(Process& process, ClaimPlan& plan, claim::ClaimResult& claimed) {
        auto& planner = process.planner;
        while (claimed.rows.empty() && !planner.turns().empty()) {
            auto shares = planner.next_turns(plan, plan.size);
            reserve(process, plan);
            planner.fit_turns(plan, shares);
            for (auto& share : shares) {
                for (; share.claimed < share.limit && !fault(); ++share.claimed)
                    claimed.rows.push_back(
                        std::make_unique<PlannedJob>(std::get<std::string>(share.key)));
                share.exhausted = share.claimed < share.limit;
            }
            planner.end_turns(plan, shares, claimed);
        }
    }
    claim::ClaimResult claim_jobs(Process& process, ClaimPlan& plan) {
        claim::ClaimResult claimed;
        for (std::size_t i = 0; !plan.takes_turns && i < plan.size && !fault(); ++i) {
            const auto key = std::to_string(random_() % load_.keys);
            if (!plan.excluded.contains(key))
                claimed.rows.push_back(std::make_unique<PlannedJob>(key));
        }
        if (!plan.takes_turns) return claimed;
        take_turns(process, plan, claimed);
        if (!claimed.rows.empty() || process.planner.knows_all_keys(now_)) return claimed;
        DueKeys::Found found;
        for (std::size_t i = 0; i < load_.keys; ++i) found.keys.emplace_back(std::to_string(i));
        round_trips += 2;
        process.planner.add_keys(plan, found, true, now_);
        take_turns(process, plan, claimed);
        return claimed;
    }
    void claim(Process& process) {
        auto& planner = process.planner;
        auto plan =
            planner.begin(std::min(load_.workers - process.jobs.size(), load_.max_claim), now_);
        reserve(process, plan);
        planner.fit_size(plan, now_);
        auto claimed = plan.size > 0 ? claim_jobs(process, plan) : claim::ClaimResult();
        claimed.full = !claimed.rows.empty();
        if (claimed.full) ++round_trips;
        planner.ask_for(plan, claimed);
        reserve(process, plan);
        auto result = planner.admit(plan, std::move(claimed), now_);
        EXPECT_TRUE(!load_.names_keys || result.rejected.empty());
        if (plan.retry_at != Time::max()) planner.wait_for_limit(plan, result, now_);
        if (!result.full)
            process.next_claim = result.rescan_at.value_or(now_) + 1ms * (random_() % 3);
        for (auto& job : result.rows) {
            if (fault())
                planner.finish(job->content, *job->signal, true, now_);
            else
                start(process, std::move(job));
        }
    }

    void start(Process& process, std::unique_ptr<claim::ClaimedJob> job) {
        ++starts;
        for (const auto& limit : load_.limits) {
            auto& use = use_of(limit, *job);
            EXPECT_LE(++use.running, limit.concurrency.value_or(max_limit));
            if (!limit.rate) continue;
            const auto interval = Time::duration(limit.rate->period) / limit.rate->jobs;
            use.paid_until = std::max(use.paid_until, now_) + interval;
            EXPECT_TRUE(use.paid_until <= now_ + limit.rate->effective_burst() * interval);
        }
        process.jobs.emplace(now_ + load_.job_time * (50 + random_() % 101) / 100, std::move(job));
    }
    void finish_jobs(Process& process) {
        while (!process.jobs.empty() && process.jobs.begin()->first <= now_) {
            const auto job = std::move(process.jobs.extract(process.jobs.begin()).mapped());
            for (const auto& limit : load_.limits) --use_of(limit, *job).running;
            process.planner.finish(job->content, *job->signal, false, now_);
            process.next_claim = now_;
        }
    }

    PlannedLoad load_;
    std::mt19937 random_{load_.seed};
    Time now_{1h};
    std::list<Process> processes_;
    std::map<AccountId, LimitUsage> rows_;
    std::map<std::string, Use> uses_;
};

// Expects a steady fleet to start nearly `per_second` jobs, and returns its round trips per job.
double planned_cost(const PlannedLoad& load, double per_second) {
    PlannedFleet fleet(load);
    fleet.run(2s);
    fleet.run(5s);
    EXPECT_GE(fleet.starts / 5, 0.95 * per_second) << load.processes << " processes";
    return fleet.round_trips / fleet.starts;
}

TEST(AdmissionPlanner, keeps_any_limits_and_returns_every_slot) {
    for (std::uint32_t seed = 1; seed <= 100 && !HasFailure(); ++seed) {
        SCOPED_TRACE(seed);
        std::mt19937 random(seed);
        const auto up_to = [&](std::uint32_t max) {
            return static_cast<std::uint32_t>(1 + random() % max);
        };
        std::vector<Limit> limits;
        for (const bool per_key : {false, true}) {
            Limit limit{"q", per_key};
            if (up_to(2) == 1) limit.concurrency = up_to(6);
            if (up_to(2) == 1) limit.rate = Rate{5 + up_to(100), 1s, up_to(10)};
            if (limit.concurrency || limit.rate) limits.push_back(limit);
        }
        PlannedFleet fleet(
            {limits, up_to(4), up_to(6), up_to(5), up_to(6), 20ms * up_to(10), up_to(2) == 1, true,
             seed});
        fleet.run(1s);
        fleet.run(2s);
        EXPECT_GT(fleet.starts, 0);
        fleet.run(1'200ms, false);
        EXPECT_FALSE(fleet.holds_slots());
    }
}

TEST(AdmissionPlanner, uses_a_rate_at_a_cost_that_does_not_grow_with_the_fleet) {
    const Limit limit{.queue = "q", .rate = Rate{200, 1s}};
    for (const std::size_t processes : {8U, 16U, 64U}) {
        EXPECT_LE(planned_cost({{limit}, processes}, 200), 1.5);
        EXPECT_LE(
            planned_cost({.limits = {limit}, .processes = processes, .max_claim = 1}, 200), 5);
    }
}

TEST(AdmissionPlanner, uses_a_rate_without_a_burst_also_if_workers_stay_busy) {
    const Limit limit{.queue = "q", .rate = Rate{10, 1s}};
    EXPECT_LE(planned_cost({{limit}}, 10), 7);
    EXPECT_LE(planned_cost({.limits = {limit}, .workers = 1, .job_time = 1s}, 10), 7);
}

TEST(AdmissionPlanner, passes_the_slot_of_a_key_on_with_one_claim) {
    EXPECT_LE(planned_cost({{{"q", true, 2}}}, 250), 1.5);
}

TEST(AdmissionPlanner, keeps_processes_from_asking_for_the_same_keys) {
    EXPECT_LE(planned_cost({.limits = {{"q", true, 1}}, .workers = 1, .keys = 200}, 80), 5.3);
}

TEST(AdmissionPlanner, hurries_settlements_only_while_jobs_wait_for_slots) {
    const auto hurries = [](const Limit& limit) {
        PlannedFleet fleet({{limit}, 4});
        fleet.run(300ms);
        return fleet.settles_at_once();
    };
    EXPECT_TRUE(hurries({"q", false, 5}));
    EXPECT_TRUE(hurries({"q", true, 1}));
    EXPECT_FALSE(hurries({"q", true, 3}));
    EXPECT_FALSE(hurries({"q", false, 100, Rate{10, 1s}}));
}

TEST(AdmissionPlanner, searches_beside_throttled_keys_only_after_a_wake_up_or_a_poll_interval) {
    const Planner::Time now{1h};
    Planner planner({.search_interval = 300ms, .can_name_keys = true});
    planner.set_limits({{{"q", true, 1}}});
    auto plan = planner.begin(1, now);
    planner.add_keys(plan, {{std::string("a")}}, true, now);
    EXPECT_FALSE(planner.knows_all_keys(now));
    auto shares = planner.next_turns(plan, 1);
    planner.fit_turns(plan, shares); // nothing was granted
    EXPECT_TRUE(planner.knows_all_keys(now + 299ms));
    EXPECT_FALSE(planner.knows_all_keys(now + 300ms));
    planner.wake();
    planner.add_keys(plan, {}, true, now); // this search may have begun before the wake-up
    EXPECT_FALSE(planner.knows_all_keys(now));
}

}} // namespace rowq::detail::admission
