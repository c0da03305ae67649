#include "fleet_simulation.hpp"

#include "core/engine/consume/schedule/round_rules.hpp"
#include "core/engine/consume/schedule/session_rules.hpp"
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
using consume::Intake;
using consume::JobList;
using Notifications = consume::QueuePacer::Notifications;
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
    std::size_t queue; // numbered across all services
    Time due;
    Time added;
    int attempt = 1;
    bool lease_expired = false;
    bool is_culprit = false;

    [[nodiscard]] bool is_suspect() const { return lease_expired && attempt > suspect_crashes; }
};

struct HeldRow final : claim::ClaimedJob {
    HeldRow(Row taken, bool key_is_queue) : ClaimedJob(Content{}), row(std::move(taken)) {
        content.id = row.id;
        content.attempt = row.attempt;
        content.lease_expired = row.lease_expired;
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

struct Process;

struct Subscriber {
    Subscriber(
        Process& owner, std::int64_t number, std::size_t its_queue, consume::WorkerBudget& budget,
        consume::SuspectSlot& slot, const FleetLoad& load)
        : process(owner),
          id(number),
          queue(its_queue),
          planner(planner_config(load)),
          intake(
              {.workers = load.workers, .holds_sessions = !load.leases},
              {.batch_size = load.planner.batches ? 3U : 1U, .suspect_slot = &slot},
              consume::QueuePacer(1s, static_cast<std::uint32_t>(number) * 7'919U + load.seed),
              budget, budget.join(0, 1, [] {})),
          rules(intake, load.leases ? SIZE_MAX : 0, load.shares_transactions) {
        planner.set_limits({load.limits});
        intake.restrict(planner.restrictions({}));
        if (!load.notifications) intake.pacer.set_notifications(Notifications::are_missing);
    }

    [[nodiscard]] Planner::Config planner_config(const FleetLoad& load) const {
        auto config = load.planner;
        config.lease = load.has_faults ? lease : config.lease;
        config.seed = static_cast<std::uint32_t>(id);
        return config;
    }

    void post(Time now) {
        intake.budget.post(intake.member_id, intake.demand(rules.prefetch(), now));
    }

    void wake() {
        planner.wake();
        intake.pacer.wake();
    }

    [[nodiscard]] bool has_free_worker() const {
        return intake.budget.free_workers() > 0 && intake.free_workers() > 0;
    }

    Process& process;
    std::int64_t id; // that of its process
    std::size_t queue;
    Planner planner;
    Intake intake;
    consume::RoundRules rules;
    notify::Rota rota{static_cast<std::uint64_t>(id)};
    Time busy_at{};                   // when it last had no free worker, or started a job
    Time learnt_at{};                 // it has learnt of the jobs that were added until then
    Time idle_since = Time::max();    // beside one of those
    int suspects_above = no_attempt;  // of its latest claim
    std::map<std::int64_t, Row> rows; // that it has claimed
    JobList acks;                     // that wait for a round
    Time acks_since{};
};

struct Process {
    Process(std::int64_t number, std::size_t its_service, const FleetLoad& load)
        : service(its_service) {
        for (std::size_t i = 0; i < load.queues; ++i) {
            if (i == 0 || !load.shares_pool) budgets.emplace_back(load.workers);
            subscribers.emplace_back(
                *this, number, service * load.queues + i, budgets.back(), suspect_slot, load);
        }
    }

    std::size_t service;
    consume::SuspectSlot suspect_slot;
    std::list<consume::WorkerBudget> budgets;
    std::list<Subscriber> subscribers;
    notify::TrafficMeter traffic;
    bool is_alive = true;
    Time timer = Time::max();
    double poll_jitter = 1;
    std::size_t recent_jobs = 0; // since the table's last poll
    int ticks = 0;
};

class Fleet {
public:
    explicit Fleet(const FleetLoad& load) : load_(load) {}

    FleetFigures run() {
        for (std::size_t i = 0; i < load_.processes; ++i) start_process(i % load_.services);
        if (load_.jobs_per_second > 0) arrive();
        for (std::size_t i = 0; has_backlog() && i < backlog_size(); ++i)
            insert(std::to_string(i % load_.keys), i / load_.keys % all_queues());
        if (load_.has_faults) kill_one();
        for (std::size_t i = 0; i < load_.culprits; ++i)
            at(now_ + i * 3s, [this] { add_culprit(); });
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
    [[nodiscard]] std::size_t all_queues() const { return load_.services * load_.queues; }
    [[nodiscard]] std::size_t backlog_size() const {
        return 4 * (load_.keys + load_.processes * load_.workers) * all_queues();
    }
    void insert(std::string key, std::size_t queue) {
        due_.push_back(
            {++last_id_, std::move(key), queue, has_backlog() ? now_ - 10s : now_, now_});
    }
    void add_culprit() {
        due_.push_front({++last_id_, "0", 0, now_, now_});
        due_.front().is_culprit = true;
    }
    void arrive() {
        if (!is_fed_) return;
        const std::size_t queue = below(load_.services) * load_.queues +
                                  static_cast<std::size_t>(last_id_) / load_.burst % load_.queues;
        for (std::size_t i = 0; i < load_.burst; ++i)
            insert(std::to_string(below(load_.keys)), queue);
        notify([this, queue](Process& process) { hear_job(process, queue); });
        const std::chrono::duration<double> gap(
            -std::log(chance()) * static_cast<double>(load_.burst) / load_.jobs_per_second);
        at(now_ + std::chrono::duration_cast<Duration>(gap), [this] { arrive(); });
    }
    [[nodiscard]] const Row* first_due(const Subscriber& one) const {
        const auto found = std::ranges::find(due_, one.queue, &Row::queue);
        return found != due_.end() ? &*found : nullptr;
    }
    std::size_t take(
        Subscriber& one, std::size_t limit, claim::ClaimResult& claimed,
        const std::function<bool(const Row&)>& matches) {
        std::size_t taken = 0;
        for (auto row = due_.begin(); row != due_.end() && taken < limit;) {
            const bool is_skipped = row->is_suspect() && row->attempt > one.suspects_above;
            if (row->queue != one.queue || is_skipped || !matches(*row)) {
                ++row;
                continue;
            }
            ++taken;
            one.rows.emplace(row->id, *row);
            claimed.rows.push_back(
                std::make_unique<HeldRow>(*row, load_.planner.reads_every_queue));
            row = due_.erase(row);
        }
        return taken;
    }

    // Processes

    void start_process(std::size_t service) {
        auto& process = processes_.emplace_back(std::ssize(processes_) + 1, service, load_);
        for (auto& one : process.subscribers) one.busy_at = now_ + 1s;
        process.ticks = static_cast<int>(below(20));
        at(now_ + 1us * below(50'000), process, [this, &process] { tick(process); });
    }
    void kill_one() {
        at(now_ + 1ms * below(4'000), [this] {
            if (!is_fed_) return;
            kill(*std::next(processes_.begin(), std::ptrdiff_t(below(processes_.size()))));
            kill_one();
        });
    }
    void kill(Process& process) {
        if (!std::exchange(process.is_alive, false)) return;
        for (auto& one : process.subscribers) {
            for (const auto& job : one.intake.jobs.started()) count_running(job, -1);
            at(now_ + lease, [this, &one] {
                for (auto& [id, row] : std::exchange(one.rows, {})) {
                    row.attempt += load_.leases ? 1 : 0;
                    row.lease_expired = load_.leases;
                    put_back(row);
                }
            });
        }
        start_process(process.service);
    }
    void put_back(Row row) {
        row.due = row.added = now_;
        due_.push_front(std::move(row));
    }

    // Idle workers

    [[nodiscard]] bool idles_beside_job(const Subscriber& one, Time added_by) const {
        return load_.limits.empty() && one.has_free_worker() &&
               std::ranges::any_of(due_, [&](const Row& row) {
                   return row.queue == one.queue && row.added <= added_by && !row.is_suspect();
               });
    }
    // After a failed claim, the backoff goes first.
    void note_idle_workers(Subscriber& one) const {
        if (!one.has_free_worker()) one.busy_at = now_;
        const bool idles = idles_beside_job(one, one.learnt_at) && !one.intake.pacer.is_failing();
        one.idle_since = idles ? std::min(one.idle_since, now_) : Time::max();
    }
    void learn_of_jobs(Subscriber& one, Time added_by) const {
        note_idle_workers(one);
        one.learnt_at = std::max(one.learnt_at, added_by);
    }
    // One claim may be under way when the pace has passed, and the next one finds the job.
    void check_idle_workers(Subscriber& one) const {
        note_idle_workers(one);
        const auto claim_time = load_.commit_time + load_.slow_claims + 4 * read_time;
        require(
            one.idle_since >= now_ - consume::tuning::pace * 6 / 5 - 2 * claim_time,
            "a worker idles beside a job that its process has learnt of");
        require(
            now_ < one.busy_at + max_idle_time || !idles_beside_job(one, now_ - max_idle_time),
            "a worker idles beside a job that a poll should have found");
    }

    // The services of a process.
    void tick(Process& process) {
        const int tick = ++process.ticks;
        bool has_work = false;
        for (auto& one : process.subscribers) {
            maintain_accounts(one);
            if (tick % 5 == 0) one.intake.release_stale(now_);
            has_work |= !one.intake.has_no_work();
            check_idle_workers(one);
        }
        if (load_.notifications) count_traffic(process, 0);
        if (tick % 20 == 0) poll_table(process);
        if (tick % (has_work ? 20 : 100) == 0) ++counts_.round_trips;     // a heartbeat
        if (tick % 60 == 0 && load_.notifications) ++counts_.round_trips; // the listener's
        at(now_ + 50ms, process, [this, &process] { this->tick(process); });
    }

    // Polls, as the IdlePoller sends them

    [[nodiscard]] auto poll_of(const Subscriber& one) const {
        return one.intake.claims() > 0 ? std::nullopt : one.intake.pacer.next_poll(now_);
    }

    void answer_poll(Subscriber& one) {
        learn_of_jobs(one, now_);
        if (first_due(one) != nullptr) return one.wake();
        one.intake.poll_found_nothing(one.intake.pacer.epoch(), now_);
    }

    void poll_table(Process& process) {
        ++counts_.round_trips;
        const auto rate = static_cast<double>(std::exchange(process.recent_jobs, 0));
        for (auto& one : process.subscribers) {
            one.intake.pacer.set_process_rate(rate);
            if (const auto poll = poll_of(one); poll && poll->wait >= 1s) answer_poll(one);
        }
    }

    [[nodiscard]] Time next_early_poll(const Process& process) const {
        Time next = Time::max();
        for (const auto& one : process.subscribers) {
            if (const auto poll = poll_of(one); poll && poll->wait < 1s)
                next = std::min(
                    next,
                    poll->after + std::chrono::ceil<Duration>(poll->wait * process.poll_jitter));
        }
        return next;
    }

    void poll_early(Process& process) {
        process.poll_jitter = 0.8 + 0.4 * chance();
        std::vector<Subscriber*> claims, questions;
        for (auto& one : process.subscribers) {
            const auto poll = poll_of(one);
            if (!poll || poll->wait >= 1s || now_ < poll->after + poll->wait / 2) continue;
            const bool is_cheap =
                can_share(one) && one.intake.pacer.is_paced(now_) && !one.intake.budget.is_shared();
            (is_cheap ? claims : questions).push_back(&one);
        }
        if (questions.size() == 1) claims.push_back(std::exchange(questions, {}).front());
        for (auto* one : claims) {
            if (process.traffic.is_paused()) one->planner.wake();
            one->intake.pacer.claim_by(now_);
        }
        if (!questions.empty()) ++counts_.round_trips;
        for (auto* one : questions) answer_poll(*one);
    }

    // The threads of a process

    // Acts until nothing is due, and sets a timer for what is next.
    void drive(Process& process) {
        if (next_early_poll(process) <= now_) poll_early(process);
        Time next = next_step(process);
        for (int steps = 0; next <= now_; next = next_step(process)) {
            require(++steps < 10'000, "a thread spins");
            step(process);
        }
        for (auto& one : process.subscribers) note_idle_workers(one);
        next = std::min(next, std::max(next_early_poll(process), now_));
        if (next >= process.timer && process.timer > now_) return;
        process.timer = next;
        if (next != Time::max()) at(next, process, [] {});
    }

    [[nodiscard]] Time claim_due(const Subscriber& one) const {
        return load_.leases ? one.rules.claim_due(now_)
                            : consume::SessionRules(one.intake).claim_due(now_);
    }

    [[nodiscard]] Time next_step(Process& process) {
        for (auto& one : process.subscribers) {
            one.intake.release_overdue(now_);
            release(one, one.intake.jobs.take_releases());
            one.post(now_);
        }
        Time next = Time::max();
        for (const auto& one : process.subscribers)
            next = std::min(
                {next, one.intake.next_start(), claim_due(one),
                 one.rules.acks_due(one.acks.size(), one.acks_since, now_)});
        return next;
    }

    void step(Process& process) {
        for (auto& one : process.subscribers) {
            if (one.intake.next_start() <= now_) return start(one, one.intake.start_task(now_));
        }
        if (load_.leases) return run_round(process);
        for (auto& one : process.subscribers) {
            if (claim_due(one) <= now_) return send_claims({{&one, 1}}, {});
        }
    }

    [[nodiscard]] bool can_share(const Subscriber& one) const {
        return load_.leases && load_.shares_transactions && !one.planner.limited() &&
               !load_.planner.fair;
    }

    using Acks = std::vector<std::pair<Subscriber*, JobList>>;
    using Sizes = std::vector<std::pair<Subscriber*, std::size_t>>;

    // Follows RoundLoop::plan().
    void run_round(Process& process) {
        Acks acks;
        Sizes claims;
        for (auto& one : process.subscribers) {
            if (!one.acks.empty()) acks.emplace_back(&one, std::exchange(one.acks, {}));
            const std::size_t tasks = one.rules.claim_size(now_);
            if (can_share(one) ? tasks > 0 : claims.empty() && claim_due(one) <= now_)
                claims.emplace_back(&one, tasks);
        }
        if (!claims.empty() && can_share(*claims.front().first)) return send_claims(claims, acks);
        if (!acks.empty())
            at(now_ + account_for({.commits = 1}), process, [=, this] { end_jobs(acks, false); });
        if (!claims.empty()) send_claims(claims, {});
    }

    // Notifications

    void notify(const std::function<void(Process&)>& hear) {
        for (auto& process : processes_) {
            if (!load_.notifications || !process.is_alive || !process.traffic.listens()) continue;
            ++counts_.session_wakes;
            at(now_ + read_time, process, [hear, &process] { hear(process); });
        }
    }
    void hear_job(Process& process, std::size_t queue) {
        for (auto& one : process.subscribers) {
            if (one.queue % load_.queues != queue % load_.queues) continue;
            const bool has_turn = one.rota.hear_job(now_);
            if (!process.traffic.is_paused()) answer(one, has_turn);
        }
        count_traffic(process, 1);
    }

    void answer(Subscriber& one, bool has_turn) {
        const auto load = one.intake.load(now_);
        if (has_turn) learn_of_jobs(one, now_), one.wake();
        if (load == Intake::Load::idle || (load == Intake::Load::full && has_turn))
            announce(one, load == Intake::Load::idle);
    }

    void announce(Subscriber& one, bool is_free) {
        if (!load_.notifications || !one.rota.must_announce(is_free, now_)) return;
        ++counts_.round_trips;
        const notify::Announcement news{
            one.queue, static_cast<std::uint64_t>(one.id), is_free, one.rota.is_new()};
        notify([this, news](Process& process) {
            for (auto& other : process.subscribers) {
                if (other.queue != news.rota || process.traffic.is_paused()) continue;
                if (other.rota.hear(news, now_)) answer(other, true);
            }
        });
    }

    void count_traffic(Process& process, std::size_t notifications) {
        const auto before = process.traffic;
        process.traffic.update(notifications, now_);
        if (process.traffic.listens() != before.listens()) ++counts_.round_trips;
        const bool is_paused = process.traffic.is_paused();
        if (is_paused == before.is_paused()) return;
        for (auto& one : process.subscribers) {
            if (is_paused) announce(one, false);
            one.intake.pacer.set_notifications(
                is_paused ? Notifications::are_paused : Notifications::arrive);
            one.rota.forget();
            one.wake();
        }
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
        Subscriber& one, const AccountId& id, std::int64_t jobs, LimitAccount::Duration lead,
        Trips& trips) {
        auto& account = one.planner.book().account(id);
        auto& row = usage_[id];
        const Timestamp time(std::chrono::floor<Timestamp::duration>(now_.time_since_epoch()));
        row.usage.remove_expired(time);
        const auto update =
            account.plan(row.usage, time, {one.id, false, std::int64_t(one.queue)}, jobs, lead);
        trips = {1, trips.commits | int(update.changed)};
        const LimitAccount::Grant nothing{.retry_at = now_ + 5ms + 1ms * below(10)};
        if (update.changed && row.writer != one.id && now_ < row.written_at) {
            ++counts_.conflicts;
            return nothing;
        }
        if (update.changed) row = {update.usage, one.id, now_ + load_.commit_time};
        if (jobs == 0 || !fault()) return account.commit(update, now_, now_);
        account.fail(now_);
        return nothing;
    }
    void maintain_accounts(Subscriber& one, Trips* of_claim = nullptr) {
        auto& accounts = one.planner.book().accounts();
        Trips own;
        for (const auto& [id, account] : accounts) {
            if (account.needs_sync(now_) || (of_claim != nullptr && account.joins_sync(now_)))
                sync(one, id, 0, {}, of_claim != nullptr ? *of_claim : own);
        }
        account_for(own);
        if (of_claim == nullptr)
            std::erase_if(accounts, [&](const auto& entry) { return entry.second.is_idle(now_); });
    }
    void reserve(Subscriber& one, ClaimPlan& plan, Trips& total) {
        const auto lead = plan.allowance.lead;
        Trips trips;
        for (auto& [id, entry] : plan.allowance.entries) {
            if (entry.asked == 0) continue;
            auto grant = one.planner.book().account(id).try_reserve(entry.asked, now_, lead);
            if (!grant) grant = sync(one, id, entry.asked, lead, trips);
            entry.answer(*grant);
        }
        if (trips.reads > 0) maintain_accounts(one, &trips);
        total = {total.reads + trips.reads, total.commits + trips.commits};
    }

    // Claims

    void count_claim(const claim::ClaimResult& claimed, Trips& trips) {
        ++counts_.claims;
        ++(claimed.rows.empty() ? trips.reads : trips.commits);
    }
    void take_turns(Subscriber& one, ClaimPlan& plan, claim::ClaimResult& claimed, Trips& trips) {
        auto& planner = one.planner;
        while (claimed.rows.empty() && !planner.turns().empty()) {
            auto shares = planner.next_turns(plan, plan.size);
            reserve(one, plan, trips);
            planner.fit_turns(plan, shares);
            if (shares.empty()) continue;
            for (auto& share : shares) {
                const auto has_key = [&](const Row& row) { return Value(row.key) == share.key; };
                share.claimed = take(one, share.limit, claimed, has_key);
                share.exhausted = share.claimed < share.limit;
            }
            count_claim(claimed, trips);
            planner.end_turns(plan, shares, claimed);
        }
    }
    void find_keys(Subscriber& one, ClaimPlan& plan, Trips& trips) {
        std::set<std::string> keys;
        for (const auto& row : due_) {
            if (row.queue == one.queue) keys.insert(row.key);
        }
        ++trips.reads;
        one.planner.add_keys(plan, {{keys.begin(), keys.end()}}, true, now_);
    }
    claim::ClaimResult claim_jobs(Subscriber& one, ClaimPlan& plan, Trips& trips) {
        auto& planner = one.planner;
        claim::ClaimResult claimed;
        if (!plan.takes_turns) {
            const auto is_allowed = [&](const Row& row) {
                return !plan.excluded.contains(row.key);
            };
            claimed.full = take(one, plan.size, claimed, is_allowed) == plan.size;
            count_claim(claimed, trips);
            return claimed;
        }
        bool knows_all = plan.retry_at != Time::max() && planner.knows_all_keys(now_);
        if (!planner.turns().empty() && planner.turns().wants_keys() && !knows_all)
            find_keys(one, plan, trips);
        take_turns(one, plan, claimed, trips);
        knows_all = plan.retry_at != Time::max() && planner.knows_all_keys(now_);
        if (claimed.rows.empty() && !std::exchange(knows_all, true)) {
            find_keys(one, plan, trips);
            take_turns(one, plan, claimed, trips);
        }
        claimed.full = !planner.turns().empty() || !knows_all;
        return claimed;
    }
    bool has_due_jobs(Subscriber& one, Trips& trips) {
        if (one.planner.knows_of_due_jobs(now_)) return true;
        ++trips.reads;
        if (first_due(one) == nullptr) return false;
        one.planner.saw_due_jobs(now_);
        return true;
    }
    // Follows LimitGate::claim().
    Admitted admit(Subscriber& one, const consume::Claim& claim, Trips& trips) {
        auto& planner = one.planner;
        auto plan = planner.begin(claim.limit, now_);
        plan.allowance.lead = claim.max_wait;
        if (planner.needs_due_jobs(plan) && !has_due_jobs(one, trips)) plan.cancel();
        reserve(one, plan, trips);
        planner.fit_size(plan, now_);
        auto claimed = plan.size > 0 ? claim_jobs(one, plan, trips) : claim::ClaimResult();
        planner.ask_for(plan, claimed);
        reserve(one, plan, trips);
        auto result = planner.admit(plan, std::move(claimed), now_);
        const bool found_jobs = !result.rows.empty() || !result.rejected.empty();
        if (plan.retry_at != Time::max() && (found_jobs || has_due_jobs(one, trips)))
            planner.wait_for_limit(plan, result, now_);
        return result;
    }
    [[nodiscard]] static consume::Claimed to_jobs(Admitted admitted, Duration latency) {
        consume::Claimed claimed{
            .full = admitted.full, .blocked = admitted.blocked, .rescan_at = admitted.rescan_at};
        for (auto& held : admitted.rejected)
            claimed.rejected.push_back(std::make_shared<Job>(std::move(held), latency));
        for (auto& held : admitted.rows)
            claimed.jobs.push_back(std::make_shared<Job>(std::move(held), latency));
        return claimed;
    }

    // One transaction, which may have further round trips for its limits.
    void send_claims(const Sizes& sizes, const Acks& acks) {
        Process& process = sizes.front().first->process;
        const bool fails = fault();
        Trips trips;
        std::vector<std::pair<consume::Claim, Admitted>> sent;
        for (const auto& [one, tasks] : sizes) {
            const auto claim = one->intake.begin_claim(tasks, one->rules.prefetch(), now_);
            one->suspects_above = claim.suspects_above;
            sent.emplace_back(claim, fails ? Admitted() : admit(*one, claim, trips));
        }
        if (can_share(*sizes.front().first))
            trips = trips.commits > 0 || !acks.empty() ? Trips{.commits = 1} : Trips{.reads = 1};
        Duration latency = account_for(trips) + 10us;
        if (load_.slow_claims > 0ms && below(4) == 0)
            latency += std::chrono::duration_cast<Duration>(load_.slow_claims * chance());
        at(now_ + latency, [=, this, &process] {
            if (process.is_alive) end_jobs(acks, false);
        });
        for (std::size_t i = 0; i < sizes.size(); ++i) {
            const auto claimed = to_jobs(std::move(sent[i].second), latency);
            at(now_ + latency, [=, this, one = sizes[i].first, claim = sent[i].first] {
                if (!one->process.is_alive) return;
                if (claimed.full) learn_of_jobs(*one, now_ - latency);
                end_claim(*one, claim, fails ? nullptr : &claimed);
            });
        }
        at(now_ + latency, process, [] {});
    }

    void end_claim(Subscriber& one, const consume::Claim& claim, const consume::Claimed* claimed) {
        if (claimed == nullptr) {
            one.busy_at = now_;
            return one.intake.claim_failed(claim, consume::ClaimFailure::error, now_);
        }
        one.intake.claim_succeeded(claim, *claimed, now_);
        one.intake.restrict(one.planner.restrictions(now_));
        auto& most_held = counts_.figures.most_held_jobs;
        most_held = std::max(most_held, one.intake.jobs.size());
        if (one.intake.pacer.expects_jobs() && one.intake.load(now_) == Intake::Load::full)
            announce(one, false);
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
    void record_start(const Subscriber& one, const Job& job) {
        for (const auto& limit : load_.limits) {
            // A token is dated by the database, and its job cannot start before the claim has returned.
            if (const auto account = account_of(limit, job); account && limit.rate)
                starts_[{&limit, *account}].push_back(now_ - job.claim_time);
        }
        counts_.waits.push_back(
            std::chrono::duration<double, std::milli>(now_ - job.row().due).count());
        auto& highest = counts_.figures.highest_attempt;
        if (!job.row().is_culprit) highest = std::max(highest, job.attempt());
        ++counts_.figures.starts_by_key[job.row().key];
        ++counts_.figures.starts_by_service[one.process.service];
        for (const auto part :
             {std::int64_t(now_.time_since_epoch().count()), one.id, job.row().id})
            trace_ = trace_ * 1'099'511'628'211U + static_cast<std::uint64_t>(part);
    }
    void start(Subscriber& one, const JobList& jobs) {
        for (auto& member : one.process.subscribers) {
            if (&member.intake.budget == &one.intake.budget) member.idle_since = Time::max();
        }
        one.busy_at = now_;
        for (const auto& job : jobs) {
            count_running(job, 1);
            record_start(one, job_of(job));
            if (has_backlog()) insert(job_of(job).row().key, one.queue);
        }
        const Row& row = job_of(jobs.front()).row();
        if (row.is_culprit && is_fed_)
            return at(now_ + load_.crash_time, [this, &one] { kill(one.process); });
        const auto every = static_cast<std::int64_t>(load_.long_job_every);
        const auto usual = every > 0 && row.id % every == 0 ? load_.long_job_time : load_.job_time;
        const auto time = std::chrono::duration_cast<Duration>(usual * (0.5 + chance()));
        if (load_.keeps_deliveries) one.intake.task_finished(jobs, 10us);
        at(now_ + time, one.process, [this, &one, jobs, time] { settle(one, jobs, time); });
    }

    void settle(Subscriber& one, const JobList& jobs, Duration handler_time) {
        for (const auto& job : jobs) {
            count_running(job, -1);
            one.intake.job_settling(*job, handler_time, now_);
        }
        const auto free_worker = [&one, jobs, handler_time] {
            one.intake.task_finished(jobs, handler_time);
        };
        if (!load_.leases) return commit(one, jobs, false, free_worker);
        if (!load_.keeps_deliveries) free_worker();
        if (load_.planner.batches || jobs.front()->is_suspect())
            return commit(one, jobs, false, [] {});
        if (one.acks.empty()) one.acks_since = now_;
        one.acks.push_back(jobs.front());
    }

    void release(Subscriber& one, const JobList& jobs) {
        if (!jobs.empty()) commit(one, jobs, true, [&one] { one.wake(); });
    }

    void commit(Subscriber& one, const JobList& jobs, bool releases, std::function<void()> then) {
        at(now_ + account_for({.commits = 1}), one.process, [=, this, &one] {
            end_jobs({{&one, jobs}}, releases);
            then();
        });
    }

    void end_jobs(const Acks& ended, bool releases) {
        for (const auto& [one, jobs] : ended) {
            for (const auto& job : jobs) {
                const auto& held = *job_of(job).held;
                one->rows.erase(job_of(job).row().id);
                if (releases) put_back(job_of(job).row());
                one->planner.finish(held.content, *held.signal, releases, now_);
                one->intake.job_done(*job, consume::Feedback::acked, now_);
                ++one->process.recent_jobs;
            }
        }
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
        const auto has_work = [](const Process& process) {
            return std::ranges::any_of(
                process.subscribers, [](auto& one) { return !one.rows.empty(); });
        };
        for (const Time end = now_ + 1min;
             !due_.empty() || std::ranges::any_of(processes_, has_work);) {
            require(now_ < end, "a job is left over");
            run_until(now_ + 100ms);
        }
        run_until(now_ + (load_.limits.empty() ? 0s : 9s)); // polls keep their pace for 5 s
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
