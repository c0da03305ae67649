// Tries random combinations of features, pushes, operator actions and faults on real worker
// processes. Checks liveness here, and safety in history.cpp.
//
// ROWQ_SEEDS=FIRST-LAST selects the seeds. Each belongs to one cell. A seed fixes the features and
// the kinds of steps, but not the timing, so a failure prints the whole history.
#include "model/history.hpp"
#include "support/child.hpp"
#include "support/matrix.hpp"
#include "support/relay_to.hpp"
#include "support/required.hpp"

#include <rowq/admin.hpp>

#include <fmt/ranges.h>

#include <algorithm>
#include <fstream>
#include <set>

namespace rowq::test::model { namespace {

using namespace std::chrono_literals;

class Experiment {
public:
    Experiment(Server server, const Scenario& scenario)
        : scenario_(scenario), database_(make_database(server)) {
        create_standard_table(console_, scenario.table());
        session().run("CREATE TABLE ledger (job integer)");
        if (scenario.order == Order::keys) require_partition_key();
        for (const auto& limit : scenario.limits) admin_.set_limit(limit);
        for (int i = 0; scenario.has_waiting_keys && i < 70; ++i)
            admin_.pause({}, {.partition_key = fmt::format("other {}", i)});
        if (scenario.pauses_keys) admin_.pause({}, {.partition_key = paused_key});
        if (scenario.has_faults && server != Server::sqlite) relay_.emplace(*database_);
    }

    // Returns the violations, if any.
    std::vector<std::string> run() try {
        for (int jobs = random_.below(25); jobs > 0; --jobs) push();
        history_.began = now();
        // With faults, leases are so short that a busy machine can let one expire at any time.
        if (scenario_.has_faults && scenario_.strategy == ClaimStrategy::lease)
            history_.first_fault = history_.began;
        for (auto& worker : workers_) start(worker);
        for (int steps = 0; steps < 50; ++steps) {
            if (scenario_.pauses_keys && steps % 10 == 9) pause_keys(steps == 29);
            step();
        }
        wait_until("all jobs have ended", [&] { return clear_obstacles(); });
        for (auto& worker : workers_) stop(worker);
        read_log();
        for (const auto& number : session().column("SELECT job FROM ledger"))
            ++history_.jobs.at(std::stoul(number)).ledger_rows;
        read_results();
        return violations(scenario_, history_);
    } catch (const std::exception& error) {
        return {error.what()};
    }

    // The events in the order of their time, and then the rows that are left.
    std::string transcript() {
        read_log();
        std::string text;
        for (const auto& [time, line] : lines_)
            text += fmt::format("{:9} {}\n", time - history_.began, line);
        for (const auto& row : session().rows("SELECT * FROM jobs WHERE " + not_done()))
            text += fmt::format("{}\n", fmt::join(row, " | "));
        return text;
    }

private:
    struct Worker {
        int number = 0;
        std::optional<Child> process;
    };

    Session& session() { return database_->session(); }
    [[nodiscard]] std::string not_done() const {
        return scenario_.keeps_done ? "processed_at IS NULL" : "1 = 1";
    }
    long long jobs_left() {
        return session().number("SELECT count(*) FROM jobs WHERE " + not_done());
    }
    void note(std::string text) { lines_.emplace(now(), std::move(text)); }

    void require_partition_key() {
        if (database_->server() != Server::sqlite)
            return session().run(database_->of(
                "ALTER TABLE jobs ALTER partition_key SET NOT NULL", "",
                "ALTER TABLE jobs MODIFY partition_key varchar(255) NOT NULL"));
        const auto statements = session().column(
            "SELECT replace(sql, 'partition_key TEXT', 'partition_key TEXT NOT NULL') FROM "
            "sqlite_master WHERE tbl_name = 'jobs' AND sql IS NOT NULL ORDER BY type <> 'table'");
        session().run(fmt::format("DROP TABLE jobs; {}", fmt::join(statements, ";")));
    }

    void start(Worker& worker) {
        worker.number = ++last_worker_;
        worker.process.emplace(
            "model_worker",
            std::vector<std::string>{
                relay_ ? relay_->url() : database_->url(),
                std::string(identifier_of(scenario_.strategy)), std::to_string(scenario_.seed),
                std::to_string(worker.number), log_path_});
        if (const auto line = worker.process->line(); line != "ready")
            throw std::runtime_error("a worker did not start: " + line.value_or("no output"));
    }
    // A shutdown gives up on the database after 3 s, so a slower one counts as a fault.
    void stop(Worker& worker) {
        const Time begin = now();
        worker.process->close_input();
        if (worker.process->wait() != 0) throw std::runtime_error("a worker has crashed");
        if (now() - begin >= 3s / 1us) history_.first_fault = std::min(history_.first_fault, begin);
    }

    void read_log() {
        log_.clear();
        for (std::string part; std::getline(log_, part);) {
            unread_ += part;
            if (log_.eof()) return; // the rest of the line is being written
            history_.record(unread_);
            lines_.emplace(std::stoll(unread_), "    worker" + unread_.substr(unread_.find(' ')));
            unread_.clear();
        }
    }
    // A slow machine gets more time for as long as jobs keep ending.
    template <class Condition>
    void wait_until(const std::string& what, const Condition& condition) {
        const auto holds = [&] {
            read_log();
            return condition();
        };
        for (auto left = jobs_left(); !eventually(soon, holds, 50ms);) {
            if (const auto before = std::exchange(left, jobs_left()); left == before)
                throw std::runtime_error("stuck: it never happens that " + what);
        }
    }

    void step() {
        std::this_thread::sleep_for(1ms * random_.below(8)); // varies the interleaving
        read_log();
        const int choice = random_.below(100);
        if (choice < 5 && scenario_.has_faults) return inject_fault();
        if (choice >= 80 && scenario_.operates && !history_.jobs.empty()) return operate();
        push();
    }

    // Prefers the jobs that started last, because acting on those causes the races.
    Job& pick_job() {
        const auto back = static_cast<std::size_t>(random_.below(4));
        Job& any = random_.pick(history_.jobs);
        const auto& runs = history_.runs;
        return back < 3 && back < runs.size() ? history_.jobs.at(runs[runs.size() - 1 - back].job)
                                              : any;
    }

    void push() {
        constexpr std::array scripts{"r", "b", "b", "p", "p", "x", "d", "rb", "bp", "rbrbr"};
        Job job{
            .number = history_.jobs.size(),
            .queue = queues.at(random_.percent(70) ? 0 : 1),
            .key = fmt::format("k{}", random_.below(scenario_.keys)),
            .priority = random_.percent(40) ? 5 : 0,
            .delayed = random_.percent(10)};
        if (random_.percent(50) && scenario_.unique) {
            job.unique_key = fmt::format("u{}", random_.below(2));
            job.policy = static_cast<OnConflict>(random_.below(3));
        }
        const bool fails = random_.percent(job.unique_key.empty() ? 25 : 50);
        auto payload = fmt::format("{} {}", job.number, fails ? random_.pick(scripts) : "");
        // The checks of unique pushes assume that the jobs of a key have one kind.
        const bool is_new = job.unique_key.empty() ? job.number % 3 == 0 : job.unique_key == "u0";
        // An explicit delay keeps all due times on one clock.
        PushOptions options{
            .delay = job.delayed ? 40ms : 0ms,
            .priority = job.priority,
            .partition_key = job.key,
            .kind = is_new ? "new" : "old"};
        if (scenario_.has_workflows) add_workflow(job, options);
        if (job.awaited != 0) payload += fmt::format(" @{}", job.awaited);
        auto& publisher =
            publishers_.try_emplace(job.queue, console_, table_, job.queue).first->second;
        job.pushed.begin = now();
        PushResult result;
        if (!job.unique_key.empty()) {
            options.unique_key = job.unique_key;
            options.on_conflict = job.policy;
        }
        result = publisher.push(payload, options);
        job.pushed.end = now();
        job.id = result.id.integer();
        job.result = result.outcome;
        if (options.job_group) job_groups_.back().insert(job.id);
        if (options.after_job_group) client_.close_job_group(*options.after_job_group);
        constexpr std::array policies{" keep", " replace", " follow"};
        note(fmt::format(
            "push job {} ({} {} priority {}{}) {}{}: id {} {}", payload, job.queue, job.key,
            job.priority, job.delayed ? " delayed" : "", job.unique_key,
            job.unique_key.empty() ? "" : policies.at(static_cast<std::size_t>(job.policy)), job.id,
            rowq::to_string(job.result)));
        history_.jobs.push_back(std::move(job));
    }

    // A job waits only for earlier ones, so there is no cycle. A unique job only gets a parent, because
    // the checks of unique pushes assume that it runs.
    void add_workflow(Job& job, PushOptions& options) {
        options.keep_result = 1h;
        if (history_.jobs.empty()) return;
        const bool is_unique = !job.unique_key.empty();
        const auto group = std::to_string(job_groups_.size());
        const Job& earlier = pick_job();
        const int choice = random_.below(100);
        if (choice < 30) {
            job.parents = {earlier.id};
            options.after = {earlier.id};
        } else if (choice < 40 && !is_unique && !job_groups_.back().empty()) {
            job.parents = job_groups_.back();
            options.after_job_group = group;
            job_groups_.emplace_back();
        } else if (
            choice < 55 && !is_unique && earlier.unique_key.empty() &&
            scenario_.driver != Driver::batch) {
            job.awaited = earlier.id;
        }
        job.delayed |= !job.parents.empty();
        job.dies_with_parents = random_.percent(50) && !job.parents.empty() && !is_unique;
        options.run_anyway = !job.parents.empty() && !job.dies_with_parents;
        if (random_.percent(30) && !is_unique && !options.after_job_group)
            options.job_group = group;
        if (random_.percent(20) && !is_unique)
            options.expires = job.expires = 50ms + 1ms * random_.below(400);
        note(fmt::format(
            "job {} {} ids [{}], is in group [{}], expires in {} ms", job.number,
            job.dies_with_parents ? "needs" : "follows", fmt::join(job.parents, " "),
            options.job_group.value_or(""), job.expires.value_or(0ms).count()));
    }

    // Reads the stored promises, because a client would correct them by the jobs' rows.
    void read_results() {
        for (const auto& row :
             session().rows("SELECT owner, state FROM rowq_promises WHERE owner LIKE 'job:%'"))
            job_with(std::stoll(row[0].substr(4))).stored_result =
                static_cast<ResultState>(std::stoi(row[1]));
        for (std::size_t i = 0; i + 1 < job_groups_.size(); ++i) {
            const auto group = client_.job_group(std::to_string(i + 1));
            const auto done = std::ranges::count_if(job_groups_[i], [&](std::int64_t id) {
                return job_with(id).stored_result == ResultState::done;
            });
            if (!group.complete() || group.done != done ||
                group.done + group.failed != std::ssize(job_groups_[i]))
                throw std::runtime_error("the counts of job group " + group.name + " are wrong");
        }
    }

    // Sets a time in each job of the queue that does not have it yet.
    void mark(const std::string& queue, Time Job::*time) {
        for (Job& job : history_.jobs) {
            if (job.queue == queue) job.*time = std::min(job.*time, now());
        }
    }

    void operate() {
        const Job& job = pick_job();
        const int choice = random_.below(100);
        if (choice < 60) {
            cancel(job.id, choice < 20);
        } else if (choice < 85) {
            mark(job.queue, &Job::retried);
            for (const auto state : {JobState::scheduled, JobState::retrying})
                note(fmt::format("retry {}: {}", job.queue, admin_.retry_now({state, job.queue})));
        } else if (choice < 97) {
            redrive();
        } else if (history_.pauses.empty()) {
            pause();
        }
    }

    // The last push that wrote the row. A replacement may keep the id.
    Job& job_with(std::int64_t id) {
        return *std::find_if(history_.jobs.rbegin(), history_.jobs.rend(), [&](const Job& job) {
            return job.id == id && job.exists();
        });
    }

    void cancel(std::int64_t id, bool deletes) {
        const Time begin = now();
        const auto result = deletes ? admin_.delete_job(id, 0ms) : admin_.cancel(id, 0ms);
        note(fmt::format(
            "{} id {}: {}", deletes ? "delete" : "cancel", id, rowq::to_string(result)));
        Job& job = job_with(id);
        if (result == CancelResult::finished || result == CancelResult::not_found ||
            job.cancelled.happened())
            return;
        job.cancelled = {begin, now()};
        job.cancel_was_pending = result == CancelResult::requested;
    }

    std::vector<std::string> dead_ids() {
        return session().column("SELECT id FROM jobs WHERE failed_at IS NOT NULL");
    }

    void redrive() {
        for (Job& job : history_.jobs) { // it may be revived with a parent
            if (job.dies_with_parents) job.redriven = std::min(job.redriven, now());
        }
        for (const auto& id : dead_ids()) {
            Job& job = job_with(std::stoll(id));
            if (job.cancelled.happened()) continue;
            job.redriven = std::min(job.redriven, now());
            note(fmt::format("redrive id {}: {}", id, admin_.redrive({.ids = {job.id}})));
        }
    }

    void pause() {
        admin_.pause();
        const std::size_t subscriptions = scenario_.order == Order::all_queues ? 1 : queues.size();
        wait_until("all workers pause", [&] {
            return std::ranges::all_of(workers_, [&](const Worker& worker) {
                return history_.paused_subscriptions[worker.number] == subscriptions;
            });
        });
        history_.pauses.push_back({.begin = now()});
        for (int steps = 0; steps < 10; ++steps) step();
        history_.pauses.back().end = now();
        admin_.resume();
        note("resume");
    }

    // Workers may miss the short pauses, so those are checked only for their end.
    void pause_keys(bool ends_first_pause) {
        admin_.pause(
            random_.pick(queues),
            {.partition_key = "k2", .duration = 1ms * (1 + random_.below(1'500))});
        note("pause key k2");
        if (!ends_first_pause) return;
        history_.key_paused_until = now();
        admin_.resume({}, paused_key);
        note("resume key k1");
    }

    void inject_fault() {
        Worker& worker = random_.pick(workers_);
        const int choice = random_.below(3);
        if (choice == 0) { // no fault, so it excuses nothing
            note(fmt::format("restart worker {}", worker.number));
            stop(worker);
            return start(worker);
        }
        history_.first_fault = std::min(history_.first_fault, now());
        if (choice == 1 && relay_) {
            note("disconnect");
            history_.first_disconnect = std::min(history_.first_disconnect, now());
            return relay_->cut();
        }
        note(fmt::format("kill worker {}", worker.number));
        worker.process.reset();
        start(worker);
    }

    // Retries the parked jobs and deletes the dead ones. Nothing else may need an operator. Returns
    // whether all jobs have ended.
    bool clear_obstacles() {
        for (const auto& id : dead_ids()) {
            Job& job = job_with(std::stoll(id));
            const Time found = now();
            const auto deleted = admin_.delete_all({.ids = {job.id}});
            // A dependent may be revived instead.
            if (deleted > 0 || !job.dies_with_parents)
                job.found_dead = std::min(job.found_dead, found);
            note(fmt::format("delete dead id {}: {}", id, deleted));
        }
        const auto parked = "retry_after BETWEEN " + instant_from_now(*database_, 3'000) + " AND " +
                            instant_from_now(*database_, 4'000);
        for (const auto& id : session().column("SELECT id FROM jobs WHERE " + parked)) {
            Job& job = job_with(std::stoll(id));
            job.retried = std::min(job.retried, now());
            if (admin_.retry_now({.ids = {job.id}}) > 0) note("retry id " + id);
        }
        return jobs_left() == 0;
    }

    const Scenario& scenario_;
    Random random_{~scenario_.seed};
    std::unique_ptr<TestDatabase> database_;
    Broker console_{database_->url(), BrokerOptions().observer(std::make_shared<Recorder>())};
    const rowq::Table<void> table_ = standard_table(scenario_.table());
    Admin admin_{console_, table_};
    WorkflowClient client_{console_, table_};
    std::vector<std::set<std::int64_t>> job_groups_{1}; // the members' ids; only the last is open
    std::map<std::string, Publisher<std::string>> publishers_;

    TemporaryFolder folder_;
    const std::string log_path_ = folder_.path() / "log";
    std::fstream log_{log_path_, std::ios::in | std::ios::app};
    std::string unread_;
    std::multimap<Time, std::string> lines_;
    History history_;

    std::optional<RelayTo> relay_;
    std::array<Worker, 2> workers_;
    int last_worker_ = 0;
};

class Features : public testing::TestWithParam<Case> {};
ROWQ_EVERY_CASE(Features);

TEST_P(Features, keep_the_guarantees_in_any_combination) {
    const auto [server, strategy] = GetParam();
    ROWQ_SKIP_IF(missing(server));
    const char* const chosen = std::getenv("ROWQ_SEEDS");
    const std::string seeds = chosen != nullptr ? chosen : "1-36";
    const auto cell = 3 * static_cast<unsigned>(server) + static_cast<unsigned>(strategy);
    int failures = 0;
    for (auto seed = std::stoul(seeds); seed <= std::stoul(seeds.substr(seeds.find('-') + 1));
         ++seed) {
        if (seed % 12 != cell) continue;
        const Scenario scenario(strategy, seed);
        Experiment experiment(server, scenario);
        const auto found = experiment.run();
        if (found.empty()) continue;
        ADD_FAILURE() << fmt::format(
            "{}{}\nviolation: {}", experiment.transcript(), scenario.describe(),
            fmt::join(std::set(found.begin(), found.end()), "\nviolation: "));
        ASSERT_LT(++failures, 5) << "the remaining seeds were not tried";
    }
}

}} // namespace rowq::test::model
