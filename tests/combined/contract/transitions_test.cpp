// Generated from the transition table: applies events to real jobs, and checks that every way of
// looking at a job then tells the same story.
//
// A *trial* is one job and the events that happen to it. Many trials advance together, one event per
// round, so that they share the waits for the background services.
#include "core/model/lifecycle/transitions.hpp"
#include "support/matrix.hpp"

#include <rowq/admin.hpp>
#include <rowq/json.hpp>
#include <rowq/receiver.hpp>
#include <rowq/rowq.hpp>
#include <rowq/workflow.hpp>

#include <fmt/format.h>

#include <deque>
#include <set>

namespace rowq::test::transitions { namespace {

using namespace std::chrono_literals;
using detail::lifecycle::Event, detail::lifecycle::State;
namespace lifecycle = detail::lifecycle;

// A parent and a member have a unique key too, so that a push can replace them.
enum class Shape { plain, unique, deferred, parent, member, dependent };

// What should be true of a job. It takes only the next state from the table, and not the effects.
struct Expected {
    explicit Expected(Shape of)
        : shape(of),
          state(
              of == Shape::deferred    ? State::deferred
              : of == Shape::dependent ? State::waiting
                                       : State::due) {}

    [[nodiscard]] bool has_key() const {
        return shape != Shape::plain && shape != Shape::dependent;
    }
    [[nodiscard]] bool keeps_result() const { return shape >= Shape::parent; }

    [[nodiscard]] bool changes(Event event) const {
        if (event == Event::expire && (is_deadline_lifted || state == State::running)) return false;
        return lifecycle::allows(state, event);
    }

    // Whether anybody can even attempt the event.
    [[nodiscard]] bool can_attempt(Event event) const {
        switch (event) {
        case Event::promote: return key_is_taken;
        case Event::wake: return has_wait && !parent_has_failed;
        case Event::dependency_failed: return awaits_parent && !parent_has_failed;
        case Event::dependency_revived: return parent_has_failed;
        case Event::replace: return has_key() && !is_ignored_by_pushes;
        case Event::replace_member: return shape == Shape::member && changes(event);
        case Event::absorb: return has_key() && !is_ignored_by_pushes && changes(event);
        default: return event == Event::claim || event > Event::die || changes(event);
        }
    }

    void apply(Event event) {
        if (event == Event::promote) key_is_taken = is_ignored_by_pushes = false;
        if (!changes(event)) return;
        const bool had_ended = lifecycle::has_ended(state);
        state = lifecycle::find(state, event)->to.value_or(state);
        is_deadline_lifted |=
            event == Event::wait || event == Event::redrive || event == Event::absorb;
        // This test releases a job by dropping its delivery, which uses an attempt.
        has_failed =
            event != Event::redrive && (has_failed || event == Event::retry ||
                                        event == Event::retry_later || event == Event::release);
        has_wait = event != Event::wake && (has_wait || event == Event::wait);
        awaits_parent &= has_wait;
        parent_has_failed = event != Event::dependency_revived &&
                            (parent_has_failed || event == Event::dependency_failed);
        is_ignored_by_pushes |= key_is_taken && (event == Event::move || event == Event::redrive);
        has_successor |= event == Event::replace_member;
        if (event == Event::redrive && has_wait)
            state = parent_has_failed ? State::failed_by_dependency : State::waiting;
        if (state == State::due && key_is_taken) state = State::deferred;
        if (state == State::scheduled && has_failed) state = State::retrying;
        if (!had_ended || state != State::deleted)
            result = event == Event::drop ? ResultState::dropped : lifecycle::result_of(state);
    }

    Shape shape;
    State state;
    ResultState result = ResultState::pending;
    bool key_is_taken = shape == Shape::deferred, is_ignored_by_pushes = false;
    bool has_wait = shape == Shape::dependent, awaits_parent = has_wait, parent_has_failed = false;
    bool is_deadline_lifted = false, has_failed = false, has_successor = false;
};

struct Path {
    Expected end;
    std::vector<Event> events = {};
    bool in_bulk = false; // cancels and deletes by a filter

    [[nodiscard]] std::vector<Path> extensions(bool only_changes) const {
        std::vector<Path> all;
        for (int number = 0; number <= static_cast<int>(Event::prune); ++number) {
            const auto event = static_cast<Event>(number);
            if (!end.can_attempt(event) || (only_changes && !end.changes(event))) continue;
            all.push_back(*this);
            all.back().events.push_back(event);
            all.back().end.apply(event);
        }
        return all;
    }
};

// A shortest path to each state that the shape can reach.
std::vector<Path> paths_to_all_states(Shape shape) {
    std::vector paths{Path{Expected(shape)}};
    std::set reached{paths.front().end.state};
    for (std::size_t i = 0; i < paths.size(); ++i) {
        for (auto& next : paths[i].extensions(true)) {
            if (reached.insert(next.end.state).second) paths.push_back(std::move(next));
        }
    }
    return paths;
}

class Transitions : public QueueTest {
protected:
    void SetUp() override {
        QueueTest::SetUp();
        if (IsSkipped()) return;
        session().run("DROP TABLE jobs");
        workers_.emplace(broker());
        table_ = create_standard_table(*workers_, {.name = "jobs", .done_jobs = true});
        admin_.emplace(*workers_, table_);
        client_.emplace(*workers_, table_);
        Receiver<std::string>::Kinds kinds;
        kinds.add("claimable");
        receiver_.emplace(*workers_, table_, "q", kinds).options().poll_interval(often);
        workers_->subscribe(table_, "served", [](const std::string&) {}).poll_interval(often);
        session().run("INSERT INTO rowq_sweeps VALUES ('jobs', 0, 0)");
        workers_->start();
    }

    void every_event_in_every_state(std::initializer_list<Shape> shapes) {
        std::vector<Path> paths;
        for (const Shape shape : shapes) {
            for (const auto& start : paths_to_all_states(shape)) {
                for (auto& path : start.extensions(false)) {
                    paths.push_back(path);
                    path.in_bulk =
                        path.events.back() == Event::cancel || path.events.back() == Event::remove;
                    if (path.in_bulk) paths.push_back(path);
                }
            }
        }
        run(paths);
    }

    void three_events_from_every_state(Shape shape) {
        std::map<std::vector<Event>, Path> distinct;
        auto latest = paths_to_all_states(shape);
        for (int length = 0; length < 3; ++length) {
            for (const auto& start : std::exchange(latest, {}))
                std::ranges::move(start.extensions(true), std::back_inserter(latest));
            for (const auto& path : latest) distinct.emplace(path.events, path);
        }
        std::vector<Path> paths;
        for (auto& [events, path] : distinct) {
            path.in_bulk = paths.size() % 2 == 0;
            paths.push_back(std::move(path));
        }
        run(paths);
    }

private:
    struct Trial {
        Path path;
        std::string name; // also its unique key and its job group
        Expected expected{path.end.shape};
        Id id = {};
        Id other = {}; // its parent, its dependent, its group's callback, or the holder of its key
        std::string deadline = {};
        int waits = 0;
        std::optional<Delivery> delivery = {};
    };

    void run(const std::vector<Path>& paths) {
        std::size_t rounds = 0;
        for (const auto& path : paths) {
            auto name = fmt::format(
                "shape {}{}:", static_cast<int>(path.end.shape), path.in_bulk ? " in bulk" : "");
            for (const Event event : path.events)
                name.append(" ").append(lifecycle::name_of(event));
            trials_.push_back({path, name});
            push(trials_.back());
            rounds = std::max(rounds, path.events.size());
        }
        for (std::size_t round = 0; round <= rounds; ++round) {
            std::string differences;
            ASSERT_TRUE(eventually(
                soon, [&] { return (differences = differences_in_tables()).empty(); }, 100ms))
                << "after " << round << " events:\n"
                << differences << recorder->troubles();
            for (auto& trial : trials_) {
                if (round >= trial.path.events.size()) continue;
                SCOPED_TRACE(trial.name);
                attempt(trial, trial.path.events[round]);
                trial.expected.apply(trial.path.events[round]);
            }
        }
        check_lists();
        for (const auto& trial : trials_) check_reports(trial);
        RecordProperty("trials", static_cast<int>(trials_.size()));
    }

    Publisher<std::string>& publisher(const std::string& queue) {
        return publishers_.try_emplace(queue, *workers_, table_, queue).first->second;
    }
    void update(const Id& id, const std::string& assignment) {
        session().run(
            fmt::format("UPDATE jobs SET {} WHERE id = {}", assignment, rowq::to_string(id)));
    }

    void push(Trial& trial) {
        const Shape shape = trial.expected.shape;
        PushOptions with;
        if (std::ranges::count(trial.path.events, Event::expire) > 0) with.expires = 1h;
        if (trial.expected.keeps_result()) with.keep_result = 1h;
        if (shape == Shape::member) with.job_group = trial.name;
        if (shape == Shape::dependent)
            with.after = {trial.other = publisher("idle").push("", {.keep_result = 1h}).id};
        if (shape == Shape::deferred) {
            trial.other = publisher("q").push("", {.unique_key = trial.name}).id;
            update(trial.other, "locked_until = " + instant_from_now(database(), 3'600));
        }
        if (trial.expected.has_key()) {
            with.unique_key = trial.name;
            with.on_conflict = OnConflict::follow;
        }
        trial.id = publisher("q").push("", with).id;
        if (with.expires) trial.deadline = session().one("SELECT max(due_us) FROM rowq_wakeups");
        if (shape == Shape::parent)
            trial.other = publisher("idle").push("", {.after = {trial.id}}).id;
        if (shape != Shape::member) return;
        trial.other = publisher("idle").push("", {.after_job_group = trial.name}).id;
        client_->close_job_group(trial.name);
    }

    void attempt(Trial& trial, Event event) {
        const auto settle = [&](Outcome outcome) {
            std::exchange(trial.delivery, {})->settle(outcome);
        };
        const JobFilter own{.ids = {trial.id}}, other{.ids = {trial.other}};
        const bool in_bulk = trial.path.in_bulk && !trial.delivery;
        const auto event_name = [&](int wait) {
            return fmt::format("{} {}", rowq::to_string(trial.id), wait);
        };
        const auto replay_waits = [&] {
            for (int earlier = 1; earlier <= trial.waits; ++earlier)
                Workflow(*trial.delivery).wait_for_event(event_name(earlier));
        };
        switch (event) {
        case Event::become_due: return update(trial.id, "retry_after = created_at");
        case Event::promote:
            return session().run("DELETE FROM jobs WHERE id = " + rowq::to_string(trial.other));
        case Event::claim: return update(trial.id, "kind = 'claimable'");
        case Event::ack: return replay_waits(), settle(ack());
        case Event::drop: return replay_waits(), settle(drop());
        case Event::retry: return settle(retry());
        case Event::retry_later: return settle(retry_after(1h));
        case Event::snooze: return settle(snooze(1h));
        case Event::die: return settle(dead_letter());
        case Event::release: return trial.delivery.reset();
        case Event::wait:
            replay_waits();
            ++trial.waits;
            EXPECT_THROW(
                Workflow(*trial.delivery).wait_for_event(event_name(trial.waits)), Suspended);
            return settle(ack());
        case Event::wake:
            if (trial.expected.awaits_parent) return void(admin_->move(other, "served"));
            return void(client_->send_event(event_name(trial.waits)));
        case Event::dependency_failed: return void(admin_->cancel_all(other));
        case Event::dependency_revived: return void(admin_->redrive(other));
        case Event::expire: return pass_deadline(trial);
        case Event::retry_now: return void(admin_->retry_now(own));
        case Event::move:
            for (const char* queue : {"idle", "q"})
                EXPECT_EQ(admin_->move(own, queue), trial.expected.changes(event));
            return;
        case Event::cancel:
            in_bulk ? void(admin_->cancel_all(own)) : void(admin_->cancel(trial.id, 0s));
            return trial.delivery.reset();
        case Event::remove:
            in_bulk ? void(admin_->delete_all(own)) : void(admin_->delete_job(trial.id, 0s));
            return trial.delivery.reset();
        case Event::redrive: return void(admin_->redrive(own));
        case Event::replace:
        case Event::replace_member: {
            PushOptions how{.unique_key = trial.name, .on_conflict = OnConflict::replace};
            if (event == Event::replace_member) how.job_group = trial.name;
            return void(publisher("q").push("", how));
        }
        case Event::absorb:
            return void(publisher("q").push(
                "", {.unique_key = trial.name, .on_conflict = OnConflict::follow}));
        case Event::prune:
            for (const auto state : lifecycle::unclaimed_states_for(event))
                admin_->purge(0s, {.state = state, .ids = {trial.id}});
        }
    }

    // Moves the deadline and its wake-up a century back.
    void pass_deadline(const Trial& trial) {
        update(
            trial.id, postgres() ? R"(headers = replace(headers::text, '"20', '"19')::jsonb)"
                                 : R"(headers = replace(headers, '"20', '"19'))");
        session().run("UPDATE rowq_wakeups SET due_us = 0 WHERE due_us = " + trial.deadline);
    }

    [[nodiscard]] std::map<Id, JobState> listed(const JobFilter& filter = {}) {
        std::map<Id, JobState> states;
        for (JobQuery query{.filter = filter, .limit = 1'000};;) {
            const auto page = admin_->list(query);
            for (const auto& job : page.jobs) states[job.id.value()] = job.state;
            if ((query.cursor = page.next_cursor).empty()) return states;
        }
    }

    // Reads the stored promises, and keeps the sweep away. Otherwise readers and the sweep would make
    // up for a missing effect.
    [[nodiscard]] std::string differences_in_tables() {
        const auto now = Clock().now().time_since_epoch();
        session().run(fmt::format("UPDATE rowq_sweeps SET swept_us = {}", (now + 55s).count()));
        for (auto& [payload, delivery] : receiver_->receive(1'000, 0s)) {
            update(delivery.id(), "kind = NULL");
            std::ranges::find(trials_, delivery.id(), &Trial::id)->delivery = std::move(delivery);
        }
        if (session().number(fmt::format(
                "SELECT count(*) FROM rowq_wakeups WHERE due_us BETWEEN 0 AND {}", now.count())) >
            0)
            return "wake-ups are due";
        std::map<std::string, std::string> promises, slots;
        for (const auto& row : session().rows("SELECT owner, state FROM rowq_promises"))
            promises[row[0]] = row[1];
        for (const auto& row :
             session().rows("SELECT id, unique_slot FROM jobs WHERE unique_slot IS NOT NULL"))
            slots[row[0]] = row[1];
        const auto states = listed();
        const auto state_of = [&](const Id& id) {
            return states.contains(id) ? std::optional(states.at(id)) : std::nullopt;
        };
        std::string text;
        for (const auto& trial : trials_) {
            const Expected& wanted = trial.expected;
            const auto id = rowq::to_string(trial.id);
            const auto require = [&](bool holds, std::string_view what) {
                if (!holds)
                    text += fmt::format("{}: job {} has the wrong {}\n", trial.name, id, what);
            };
            require(state_of(trial.id) == lifecycle::shown_as(wanted.state), "state");
            require(trial.delivery.has_value() == (wanted.state == State::running), "claim");
            if (wanted.has_key())
                require(
                    lifecycle::has_ended(wanted.state) ? !slots.contains(id)
                                                       : (slots[id] == "0") != wanted.key_is_taken,
                    "slot");
            if (wanted.keeps_result())
                require(
                    promises["job:" + id] == std::to_string(static_cast<int>(wanted.result)),
                    "promise");
            if (wanted.shape != Shape::parent && wanted.shape != Shape::member) continue;
            const bool waits = wanted.result == ResultState::pending || wanted.has_successor;
            const auto after_wait =
                wanted.result == ResultState::done ? JobState::due : JobState::dead;
            require(state_of(trial.other) == (waits ? JobState::waiting : after_wait), "dependent");
        }
        return text;
    }

    void check_lists() {
        const auto stats = admin_->stats({.exact = true});
        const auto queue = std::ranges::find(stats.queues, "q", &QueueStats::queue);
        for (const JobState state : counted_states) {
            const auto jobs = listed({state, "q"});
            EXPECT_EQ(queue->count(state), Count{std::ssize(jobs)}) << rowq::to_string(state);
            for (const auto& trial : trials_)
                EXPECT_EQ(
                    jobs.contains(trial.id), lifecycle::shown_as(trial.expected.state) == state)
                    << trial.name;
        }
    }

    void check_reports(const Trial& trial) {
        SCOPED_TRACE(trial.name);
        const Expected& wanted = trial.expected;
        const auto explained = admin_->explain(trial.id);
        EXPECT_EQ(
            explained.job ? std::optional(explained.job->state) : std::nullopt,
            lifecycle::shown_as(wanted.state));
        if (lifecycle::has_ended(wanted.state) && wanted.state != State::deleted) {
            EXPECT_EQ(
                explained.reasons.at(0).code, wanted.state == State::failed_by_dependency
                                                  ? "parent_failed"
                                                  : lifecycle::name_of(wanted.state));
        }
        if (!wanted.keeps_result()) return;
        EXPECT_EQ(client_->result(trial.id).state, wanted.result);
        if (wanted.shape != Shape::member) return;
        for (const auto& group :
             {client_->job_group(trial.name),
              admin_->show_job_group(trial.name).value().job_group}) {
            EXPECT_EQ(group.pending, wanted.result == ResultState::pending || wanted.has_successor);
            EXPECT_EQ(group.done, wanted.result == ResultState::done);
            EXPECT_EQ(group.pending + group.done + group.failed, 1);
        }
    }

    rowq::Table<void> table_ = standard_table();
    std::optional<Broker> workers_;
    std::optional<Admin> admin_;
    std::optional<WorkflowClient> client_;
    std::optional<Receiver<std::string>> receiver_;
    std::map<std::string, Publisher<std::string>> publishers_;
    std::deque<Trial> trials_;
};
ROWQ_CASES(Transitions, cases_of(ClaimStrategy::lease));

TEST_P(Transitions, of_plain_and_unique_jobs) {
    every_event_in_every_state({Shape::plain, Shape::unique, Shape::deferred});
}
TEST_P(Transitions, of_parents) { every_event_in_every_state({Shape::parent}); }
TEST_P(Transitions, of_members) { every_event_in_every_state({Shape::member}); }
TEST_P(Transitions, of_dependents) { every_event_in_every_state({Shape::dependent}); }

using TransitionSequences = Transitions;
ROWQ_CASES(TransitionSequences, cases_where([](const Case& c) {
               return c.server == Server::sqlite && c.strategy == ClaimStrategy::lease;
           }));

TEST_P(TransitionSequences, of_plain_jobs) { three_events_from_every_state(Shape::plain); }
TEST_P(TransitionSequences, of_unique_jobs) { three_events_from_every_state(Shape::deferred); }
TEST_P(TransitionSequences, of_parents) { three_events_from_every_state(Shape::parent); }
TEST_P(TransitionSequences, of_members) { three_events_from_every_state(Shape::member); }
TEST_P(TransitionSequences, of_dependents) { three_events_from_every_state(Shape::dependent); }

}} // namespace rowq::test::transitions
