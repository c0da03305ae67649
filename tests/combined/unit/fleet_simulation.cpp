#include "fleet_simulation.hpp"

#include "core/engine/consume/scheduler.hpp"
#include "core/engine/notify/rota.hpp"
#include "core/engine/notify/traffic_meter.hpp"

#include <algorithm>
#include <cmath>
#include <functional>
#include <list>
#include <random>
#include <stdexcept>

namespace rowq::test {

namespace { namespace fleet {

using namespace std::chrono_literals;
using namespace detail;
using namespace detail::admission;
using namespace detail::limits;
using consume::JobList;
using consume::PollPacer;
using consume::Scheduler;
using Time = runtime::Time;
using Duration = Time::duration;

constexpr auto read_time = 500us;
constexpr auto lease = 2s;
// A poll, a second of jitter, and the backoff after a few failed claims.
constexpr auto max_idle_time = 2'500ms;

void require(bool condition, const char* problem) {
    if (!condition) throw std::logic_error(problem);
}

struct Row {
    std::int64_t id;
    std::string key;
    std::size_t service;
    Time due;
};

struct HeldRow final : claim::ClaimedJob {
    HeldRow(Row taken, bool key_is_queue) : ClaimedJob(Content{}), row(std::move(taken)) {
        content.id = row.id;
        content.queue = key_is_queue ? row.key : "0";
        content.partition_key = row.key;
    }
    void open_transaction() override {}
    Row row;
};

struct Job final : consume::ScheduledJob {
    Job(std::unique_ptr<claim::ClaimedJob> claimed, Duration latency)
        : ScheduledJob(claimed->content), held(std::move(claimed)), claim_time(latency) {}
    [[nodiscard]] bool lost() const noexcept override { return false; }
    [[nodiscard]] const Row& row() const { return static_cast<const HeldRow&>(*held).row; }

    std::unique_ptr<claim::ClaimedJob> held;
    Duration claim_time;
};

Job& job_of(const consume::JobPtr& job) { return static_cast<Job&>(*job); }

struct Process {
    Process(std::int64_t number, std::size_t its_service, const FleetLoad& load)
        : id(number),
          service(its_service),
          planner(planner_config(load)),
          scheduler(
              {.workers = load.workers,
               .batch_size = load.planner.batches ? 3U : 1U,
               .max_prefetch = load.leases ? SIZE_MAX : 0,
               .max_concurrent_claims = load.leases ? 1 : load.workers,
               .seed = static_cast<std::uint32_t>(number) * 7'919U + load.seed}),
          free_workers(load.workers) {
        planner.set_limits({load.limits});
        scheduler.set_restrictions(planner.restrictions({}));
        if (!load.notifications) scheduler.pacer().poll_at_pace();
    }
    [[nodiscard]] Planner::Config planner_config(const FleetLoad& load) const {
        auto config = load.planner;
        config.lease = load.has_faults ? lease : config.lease;
        config.seed = static_cast<std::uint32_t>(id);
        return config;
    }

    std::int64_t id;
    std::size_t service;
    Planner planner;
    Scheduler scheduler;
    notify::Rota rota{static_cast<std::uint64_t>(id)};
    notify::TrafficMeter traffic;
    std::size_t free_workers;
    bool is_alive = true;
    Time timer = Time::max();
    Time busy_at{};                   // when it last had no free worker, or started a job
    std::map<std::int64_t, Row> rows; // that it has claimed
    JobList outcomes;                 // that wait for a commit
    Time commit_at = Time::max();
    int ticks = 0;
};

class Fleet {
public:
    explicit Fleet(const FleetLoad& load) : load_(load) {}

    FleetFigures run() {
        for (std::size_t i = 0; i < load_.processes; ++i) start_process(i % load_.services);
        if (load_.jobs_per_second > 0) arrive();
        for (std::size_t i = 0; has_backlog() && i < backlog_size(); ++i)
            insert(std::to_string(i % load_.keys), i / load_.keys % load_.services);
        if (load_.has_faults) kill_one();
        run_until(now_ + load_.warm_up);
        counts_ = {};
        run_until(now_ + load_.measured);
        auto result = figures();
        finish_work();
        check_rates();
        return result;
    }

private:
    struct Counts {
        double round_trips = 0, claims = 0, conflicts = 0, session_wakes = 0;
        std::vector<double> waits;
        FleetFigures figures;
    };
    struct UsageRow {
        LimitUsage usage;
        std::int64_t writer = 0;
        Time written_at{}; // when that commit ends
    };

    // Time and chance

    std::size_t below(std::size_t limit) { return random_() % limit; }
    double chance() { return (static_cast<double>(random_()) + 0.5) / 0x1p32; }
    bool fault() { return load_.has_faults && is_fed_ && below(20) == 0; }

    void at(Time time, std::function<void()> event) { events_.emplace(time, std::move(event)); }
    // The event is dropped if the process has been killed by then.
    void at(Time time, Process& process, std::function<void()> event) {
        at(time, [this, &process, event = std::move(event)] {
            if (process.is_alive) event(), drive(process);
        });
    }
    void run_until(Time end) {
        while (!events_.empty() && events_.begin()->first <= end) {
            now_ = std::max(now_, events_.begin()->first);
            events_.extract(events_.begin()).mapped()();
        }
        now_ = end;
    }

    // The table

    [[nodiscard]] bool has_backlog() const { return load_.jobs_per_second == 0 && is_fed_; }
    [[nodiscard]] std::size_t backlog_size() const {
        return 4 * (load_.keys * load_.services + load_.processes * load_.workers);
    }
    void insert(std::string key, std::size_t service) {
        due_.push_back({++last_id_, std::move(key), service, has_backlog() ? now_ - 10s : now_});
    }
    void arrive() {
        if (!is_fed_) return;
        insert(std::to_string(below(load_.keys)), below(load_.services));
        notify([this](Process& process) { hear_job(process); });
        const std::chrono::duration<double> gap(-std::log(chance()) / load_.jobs_per_second);
        at(now_ + std::chrono::duration_cast<Duration>(gap), [this] { arrive(); });
    }
    [[nodiscard]] const Row* first_due(const Process& process) const {
        const auto found = std::ranges::find(due_, process.service, &Row::service);
        return found != due_.end() ? &*found : nullptr;
    }
    std::size_t take(
        Process& process, std::size_t limit, claim::ClaimResult& claimed,
        const std::function<bool(const Row&)>& matches) {
        std::size_t taken = 0;
        for (auto row = due_.begin(); row != due_.end() && taken < limit;) {
            if (row->service != process.service || !matches(*row)) {
                ++row;
                continue;
            }
            ++taken;
            process.rows.emplace(row->id, *row);
            claimed.rows.push_back(
                std::make_unique<HeldRow>(*row, load_.planner.reads_every_queue));
            row = due_.erase(row);
        }
        return taken;
    }

    // Processes

    void start_process(std::size_t service) {
        auto& process = processes_.emplace_back(std::ssize(processes_) + 1, service, load_);
        process.busy_at = now_ + 1s;
        process.ticks = static_cast<int>(below(20));
        at(now_ + 1us * below(50'000), process, [this, &process] { tick(process); });
    }
    void kill_one() {
        at(now_ + 1ms * below(4'000), [this] {
            if (!is_fed_) return;
            auto& process =
                *std::next(processes_.begin(), std::ptrdiff_t(below(processes_.size())));
            if (std::exchange(process.is_alive, false)) {
                for (const auto& job : process.scheduler.jobs().started()) count_running(job, -1);
                at(now_ + lease, [this, &process] {
                    for (auto& [id, row] : std::exchange(process.rows, {})) put_back(row);
                });
                start_process(process.service);
            }
            kill_one();
        });
    }
    void put_back(Row row) {
        row.due = now_;
        due_.push_front(std::move(row));
    }

    // The services of a process.
    void tick(Process& process) {
        const int tick = ++process.ticks;
        maintain_accounts(process);
        if (load_.notifications) count_traffic(process, 0);
        if (tick % 5 == 0) process.scheduler.release_stale(now_);
        if (tick % 20 == 0) poll_table(process);
        if (tick % (process.scheduler.has_no_work() ? 100 : 20) == 0)
            ++counts_.round_trips;                                        // a heartbeat
        if (tick % 60 == 0 && load_.notifications) ++counts_.round_trips; // the listener's
        const Row* const row = first_due(process);
        require(
            !load_.limits.empty() || row == nullptr ||
                now_ < std::max(row->due, process.busy_at) + max_idle_time,
            "a worker idles beside a job that it could run");
        at(now_ + 50ms, process, [this, &process] { this->tick(process); });
    }
    void poll_table(Process& process) {
        ++counts_.round_trips;
        const auto poll = process.scheduler.pacer().next_poll();
        if (!poll || poll->wait < 1s) return;
        if (first_due(process) == nullptr)
            return process.scheduler.poll_found_nothing(poll->epoch, now_);
        process.planner.wake();
        process.scheduler.poll_found_jobs();
    }

    // Lets free workers act until none can, and sets a timer for the next action or early poll.
    void drive(Process& process) {
        auto& scheduler = process.scheduler;
        Time next = Time::max();
        if (const auto poll = scheduler.pacer().next_poll(); poll && poll->wait < 1s) {
            if (poll->due > now_) next = poll->due;
            if (poll->due <= now_ && process.traffic.is_paused()) wake(process);
            if (poll->due <= now_) scheduler.pacer().claim_now();
        }
        release(process, scheduler.take_releases());
        while (process.free_workers > 0) {
            const auto action = scheduler.next(now_);
            if (const auto* wait = std::get_if<Scheduler::Wait>(&action)) {
                next = std::min(next, wait->until);
                break;
            }
            if (const auto* claim = std::get_if<Scheduler::Claim>(&action))
                send_claim(process, *claim);
            else if (const auto* run = std::get_if<Scheduler::Run>(&action))
                start(process, run->jobs);
            else
                release(process, std::get<Scheduler::Release>(action).jobs);
        }
        if (process.free_workers == 0) process.busy_at = now_;
        if (next >= process.timer && process.timer > now_) return;
        process.timer = next;
        if (next != Time::max()) at(next, process, [] {});
    }
    static void wake(Process& process) {
        process.planner.wake();
        process.scheduler.wake();
    }

    // Notifications

    void notify(const std::function<void(Process&)>& hear) {
        for (auto& process : processes_) {
            if (!load_.notifications || !process.is_alive || !process.traffic.listens()) continue;
            ++counts_.session_wakes;
            at(now_ + read_time, process, [hear, &process] { hear(process); });
        }
    }
    void hear_job(Process& process) {
        const bool has_turn = process.rota.hear_job(now_);
        if (!process.traffic.is_paused()) answer(process, has_turn);
        count_traffic(process, 1);
    }
    void answer(Process& process, bool has_turn) {
        const auto load = process.scheduler.load(now_, SIZE_MAX);
        if (has_turn) wake(process);
        if (load == Scheduler::Load::idle || (load == Scheduler::Load::full && has_turn))
            announce(process, load == Scheduler::Load::idle);
    }
    void announce(Process& process, bool is_free) {
        if (!load_.notifications || !process.rota.must_announce(is_free, now_)) return;
        ++counts_.round_trips;
        const notify::Announcement news{
            process.service, static_cast<std::uint64_t>(process.id), is_free,
            process.rota.is_new()};
        notify([this, news](Process& other) {
            if (other.service != news.rota || other.traffic.is_paused()) return;
            if (other.rota.hear(news, now_)) answer(other, true);
        });
    }
    void count_traffic(Process& process, std::size_t notifications) {
        const auto before = process.traffic;
        process.traffic.update(notifications, now_);
        if (process.traffic.listens() != before.listens()) ++counts_.round_trips;
        const bool is_paused = process.traffic.is_paused();
        if (is_paused == before.is_paused()) return;
        auto& pacer = process.scheduler.pacer();
        pacer.rely_on_notifications();
        if (is_paused) {
            announce(process, false);
            pacer.stand_in_for_notifications();
        }
        process.rota.forget();
        wake(process);
    }

    // Limits

    // The round trips of one claim or synchronization.
    struct Trips {
        int reads = 0, commits = 0;
    };
    Duration account_for(Trips trips) {
        counts_.round_trips += trips.reads + trips.commits;
        return trips.reads * read_time + trips.commits * (read_time + load_.commit_time);
    }

    LimitAccount::Grant sync(
        Process& process, const AccountId& id, std::int64_t jobs, LimitAccount::Duration lead,
        Trips& trips) {
        auto& account = process.planner.book().account(id);
        auto& row = usage_[id];
        const Timestamp time(std::chrono::floor<Timestamp::duration>(now_.time_since_epoch()));
        row.usage.remove_expired(time);
        const auto update = account.plan(
            row.usage, time, {process.id, false, std::int64_t(process.service)}, jobs, lead);
        trips = {1, trips.commits | int(update.changed)};
        const LimitAccount::Grant nothing{.retry_at = now_ + 5ms + 1ms * below(10)};
        if (update.changed && row.writer != process.id && now_ < row.written_at) {
            ++counts_.conflicts;
            return nothing;
        }
        if (update.changed) row = {update.usage, process.id, now_ + load_.commit_time};
        if (jobs == 0 || !fault()) return account.commit(update, now_, now_);
        account.fail(now_);
        return nothing;
    }
    void maintain_accounts(Process& process, Trips* of_claim = nullptr) {
        auto& accounts = process.planner.book().accounts();
        Trips own;
        for (const auto& [id, account] : accounts) {
            if (account.needs_sync(now_) || (of_claim != nullptr && account.joins_sync(now_)))
                sync(process, id, 0, {}, of_claim != nullptr ? *of_claim : own);
        }
        account_for(own);
        if (of_claim == nullptr)
            std::erase_if(accounts, [&](const auto& one) { return one.second.is_idle(now_); });
    }
    void reserve(Process& process, ClaimPlan& plan, Trips& total) {
        const auto lead = plan.allowance.lead;
        Trips trips;
        for (auto& [id, entry] : plan.allowance.entries) {
            if (entry.asked == 0) continue;
            auto grant = process.planner.book().account(id).try_reserve(entry.asked, now_, lead);
            if (!grant) grant = sync(process, id, entry.asked, lead, trips);
            entry.answer(*grant);
        }
        if (trips.reads > 0) maintain_accounts(process, &trips);
        total = {total.reads + trips.reads, total.commits + trips.commits};
    }

    // Claims

    void count_claim(const claim::ClaimResult& claimed, Trips& trips) {
        ++counts_.claims;
        ++(claimed.rows.empty() ? trips.reads : trips.commits);
    }
    void take_turns(Process& process, ClaimPlan& plan, claim::ClaimResult& claimed, Trips& trips) {
        auto& planner = process.planner;
        while (claimed.rows.empty() && !planner.turns().empty()) {
            auto shares = planner.next_turns(plan, plan.size);
            reserve(process, plan, trips);
            planner.fit_turns(plan, shares);
            if (shares.empty()) continue;
            for (auto& share : shares) {
                const auto has_key = [&](const Row& row) { return Value(row.key) == share.key; };
                share.claimed = take(process, share.limit, claimed, has_key);
                share.exhausted = share.claimed < share.limit;
            }
            count_claim(claimed, trips);
            planner.end_turns(plan, shares, claimed);
        }
    }
    void find_keys(Process& process, ClaimPlan& plan, Trips& trips) {
        std::set<std::string> keys;
        for (const auto& row : due_) {
            if (row.service == process.service) keys.insert(row.key);
        }
        ++trips.reads;
        process.planner.add_keys(plan, {{keys.begin(), keys.end()}}, true, now_);
    }
    claim::ClaimResult claim_jobs(Process& process, ClaimPlan& plan, Trips& trips) {
        auto& planner = process.planner;
        claim::ClaimResult claimed;
        if (!plan.takes_turns) {
            const auto is_allowed = [&](const Row& row) {
                return !plan.excluded.contains(row.key);
            };
            claimed.full = take(process, plan.size, claimed, is_allowed) == plan.size;
            count_claim(claimed, trips);
            return claimed;
        }
        bool knows_all = plan.retry_at != Time::max() && planner.knows_all_keys(now_);
        if (!planner.turns().empty() && planner.turns().wants_keys() && !knows_all)
            find_keys(process, plan, trips);
        take_turns(process, plan, claimed, trips);
        knows_all = plan.retry_at != Time::max() && planner.knows_all_keys(now_);
        if (claimed.rows.empty() && !std::exchange(knows_all, true)) {
            find_keys(process, plan, trips);
            take_turns(process, plan, claimed, trips);
        }
        claimed.full = !planner.turns().empty() || !knows_all;
        return claimed;
    }
    bool has_due_jobs(Process& process, Trips& trips) {
        if (process.planner.knows_of_due_jobs(now_)) return true;
        ++trips.reads;
        if (first_due(process) == nullptr) return false;
        process.planner.saw_due_jobs(now_);
        return true;
    }
    // Follows LimitGate::claim().
    Admitted admit(Process& process, const Scheduler::Claim& claim, Trips& trips) {
        auto& planner = process.planner;
        auto plan = planner.begin(claim.limit, now_);
        plan.allowance.lead = claim.max_wait;
        if (planner.needs_due_jobs(plan) && !has_due_jobs(process, trips)) plan.cancel();
        reserve(process, plan, trips);
        planner.fit_size(plan, now_);
        auto claimed = plan.size > 0 ? claim_jobs(process, plan, trips) : claim::ClaimResult();
        planner.ask_for(plan, claimed);
        reserve(process, plan, trips);
        auto result = planner.admit(plan, std::move(claimed), now_);
        const bool found_jobs = !result.rows.empty() || !result.rejected.empty();
        if (plan.retry_at != Time::max() && (found_jobs || has_due_jobs(process, trips)))
            planner.wait_for_limit(plan, result, now_);
        return result;
    }
    void send_claim(Process& process, const Scheduler::Claim& claim) {
        --process.free_workers;
        if (fault())
            return at(now_ + read_time, process, [this, &process, claim] {
                ++process.free_workers;
                process.busy_at = now_;
                process.scheduler.claim_failed(claim, Scheduler::ClaimFailure::error, now_);
            });
        Trips trips;
        auto admitted = admit(process, claim, trips);
        const Duration latency = account_for(trips) + 10us;
        Scheduler::ClaimResult result{
            .full = admitted.full, .blocked = admitted.blocked, .rescan_at = admitted.rescan_at};
        for (auto& held : admitted.rejected)
            result.rejected.push_back(std::make_shared<Job>(std::move(held), latency));
        for (auto& held : admitted.rows) {
            const auto job = std::make_shared<Job>(std::move(held), latency);
            const auto wait = std::chrono::ceil<PollPacer::Duration>(now_ - job->row().due);
            result.longest_wait = std::max(result.longest_wait, std::optional(wait));
            result.jobs.push_back(job);
        }
        at(now_ + latency, process, [this, &process, claim, result] {
            auto& scheduler = process.scheduler;
            ++process.free_workers;
            scheduler.claim_succeeded(claim, result, now_);
            if (scheduler.pacer().is_active() &&
                scheduler.load(now_, SIZE_MAX) == Scheduler::Load::full)
                announce(process, false);
            scheduler.set_restrictions(process.planner.restrictions(now_));
        });
    }

    // Jobs

    [[nodiscard]] static std::optional<std::string> account_of(const Limit& limit, const Job& job) {
        if (job.held->content.queue != limit.queue) return std::nullopt;
        return limit.per_partition_key ? job.row().key : "";
    }
    void count_running(const consume::JobPtr& job, int change) {
        for (const auto& limit : load_.limits) {
            if (const auto account = account_of(limit, job_of(job)))
                require(
                    (running_[*account] += change) <= limit.concurrency.value_or(max_limit),
                    "more jobs run than a limit allows");
        }
    }
    void record_start(const Process& process, const Job& job) {
        for (const auto& limit : load_.limits) {
            // A token is dated by the database, and its job cannot start before the claim has returned.
            if (const auto account = account_of(limit, job); account && limit.rate)
                starts_[{&limit, *account}].push_back(now_ - job.claim_time);
        }
        counts_.waits.push_back(
            std::chrono::duration<double, std::milli>(now_ - job.row().due).count());
        ++counts_.figures.starts_by_key[job.row().key];
        ++counts_.figures.starts_by_service[process.service];
        for (const auto part :
             {std::int64_t(now_.time_since_epoch().count()), process.id, job.row().id})
            trace_ = trace_ * 1'099'511'628'211U + static_cast<std::uint64_t>(part);
    }
    void start(Process& process, const JobList& jobs) {
        --process.free_workers;
        process.busy_at = now_;
        for (const auto& job : jobs) {
            count_running(job, 1);
            record_start(process, job_of(job));
            if (has_backlog()) insert(job_of(job).row().key, process.service);
        }
        const auto time = std::chrono::duration_cast<Duration>(load_.job_time * (0.5 + chance()));
        at(now_ + time, process, [this, &process, jobs, time] { settle(process, jobs, time); });
    }
    void settle(Process& process, const JobList& jobs, Duration handler_time) {
        auto& scheduler = process.scheduler;
        for (const auto& job : jobs) {
            count_running(job, -1);
            scheduler.job_settling(*job, now_);
        }
        const auto free_worker = [&process, jobs, handler_time] {
            ++process.free_workers;
            process.scheduler.task_finished(jobs, handler_time);
        };
        if (!load_.leases) return commit(process, jobs, false, free_worker);
        const bool waits = scheduler.expects_outcome_within(claim::max_outcome_wait) &&
                           process.outcomes.size() + 1 < 16;
        free_worker();
        for (const auto& job : jobs) process.outcomes.push_back(job);
        const Time due = waits ? now_ + claim::max_outcome_wait : now_;
        if (due >= process.commit_at) return;
        at(process.commit_at = due, process, [this, &process] {
            if (now_ < process.commit_at) return;
            process.commit_at = Time::max();
            commit(process, std::exchange(process.outcomes, {}), false, [] {});
        });
    }
    void release(Process& process, const JobList& jobs) {
        if (jobs.empty()) return;
        commit(process, jobs, true, [&process] { wake(process); });
    }
    void commit(Process& process, const JobList& jobs, bool releases, std::function<void()> then) {
        at(now_ + account_for({.commits = 1}), process, [=, this, &process] {
            for (const auto& job : jobs) {
                const auto& held = *job_of(job).held;
                process.rows.erase(job_of(job).row().id);
                if (releases) put_back(job_of(job).row());
                process.planner.finish(held.content, *held.signal, releases, now_);
                process.scheduler.job_done(*job, Scheduler::Feedback::acked, now_);
            }
            then();
        });
    }

    // The end

    FleetFigures figures() {
        auto result = counts_.figures;
        auto& waits = counts_.waits;
        require(!waits.empty(), "no job has started");
        const auto jobs = static_cast<double>(waits.size());
        std::ranges::sort(waits);
        result.jobs_per_second = jobs / std::chrono::duration<double>(load_.measured).count();
        result.round_trips_per_job = counts_.round_trips / jobs;
        result.claims_per_job = counts_.claims / jobs;
        result.conflicts_per_job = counts_.conflicts / jobs;
        result.session_wakes_per_job = counts_.session_wakes / jobs;
        result.median_wait = waits[waits.size() / 2];
        result.p99_wait = waits[waits.size() * 99 / 100];
        result.trace = trace_;
        return result;
    }
    void finish_work() {
        is_fed_ = false;
        constexpr std::size_t max_left = 10;
        due_.resize(std::min(due_.size(), max_left));
        const auto has_work = [](const Process& one) { return !one.rows.empty(); };
        for (const Time end = now_ + 1min;
             !due_.empty() || std::ranges::any_of(processes_, has_work);) {
            require(now_ < end, "a job is left over");
            run_until(now_ + 100ms);
        }
        run_until(now_ + (load_.limits.empty() ? 0s : 4s));
        for (auto& [id, row] : usage_) {
            row.usage.remove_expired(
                Timestamp(std::chrono::floor<Timestamp::duration>(now_.time_since_epoch())));
            require(row.usage.slots.empty(), "a slot stays taken");
            require(row.usage.stocks.empty(), "a stock of tokens stays taken");
        }
    }
    // `paid_until` is when the starts so far would have ended at exactly the rate.
    void check_rates() {
        for (auto& [account, starts] : starts_) {
            const Rate& rate = account.first->rate.value();
            const auto interval = Duration(rate.period) / rate.jobs;
            std::ranges::sort(starts);
            Time paid_until{};
            for (const Time start : starts) {
                paid_until = std::max(paid_until, start) + interval;
                require(
                    paid_until <= start + rate.effective_burst() * interval + 1us,
                    "more jobs start than a rate allows");
            }
        }
    }

    const FleetLoad& load_;
    std::mt19937 random_{load_.seed};
    Time now_{1h};
    std::list<Process> processes_;
    std::multimap<Time, std::function<void()>> events_;
    bool is_fed_ = true;
    std::int64_t last_id_ = 0;
    std::list<Row> due_; // in claim order
    std::map<AccountId, UsageRow> usage_;
    std::map<std::string, std::int64_t> running_;
    std::map<std::pair<const Limit*, std::string>, std::vector<Time>> starts_;
    Counts counts_;
    std::uint64_t trace_ = 0;
};

}} // namespace ::fleet

FleetFigures simulate_fleet(const FleetLoad& load) { return fleet::Fleet(load).run(); }

} // namespace rowq::test
