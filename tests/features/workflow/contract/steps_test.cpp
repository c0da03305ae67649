// Workflow code as a user would write it: caught failures, parallel steps, races, signals and repairs.
#include "features/workflow/contract/workflow_fixture.hpp"
#include "support/relay_to.hpp"
#include "support/step_session.hpp"

#include <rowq/internal/step_call.hpp>

#include <future>
#include <latch>
#include <list>

namespace rowq::test {
struct Unencodable {};
} // namespace rowq::test

template <>
struct rowq::DefaultCodec<rowq::test::Unencodable> {
    [[nodiscard]] std::string encode(const test::Unencodable&) const {
        throw std::runtime_error("not UTF-8");
    }
    [[nodiscard]] test::Unencodable decode(std::string_view) const { return {}; }
};

namespace rowq::test { namespace {

using namespace std::chrono_literals;

class DurableSteps : public WorkflowFixture {
protected:
    struct Declined : std::runtime_error {
        Declined() : std::runtime_error("declined") {}
    };
    using Flow = const Workflow&;

    // Replaces the workers. The payload "child" dies while `broken`.
    void run(std::function<void(Flow)> program, int max_attempts = 3) {
        workers.emplace(database().url(), options());
        const auto handler = [this,
                              program = std::move(program)](Text job, const Delivery& delivery) {
            if (job != "child") return program(Workflow(delivery));
            if (broken) throw JobFailure("no stock", dead_letter());
        };
        workers->subscribe(table, "q", handler)
            .workers(2)
            .poll_interval(often)
            .backoff(1ms, 1ms)
            .max_attempts(max_attempts);
        workers->start();
    }
    // Returns how often it has been noted before.
    int note(Text what) {
        const std::lock_guard lock(mutex_);
        trace_ += (trace_.empty() ? "" : " ") + what;
        return counts_[what]++;
    }
    [[nodiscard]] std::string trace() {
        const std::lock_guard lock(mutex_);
        return trace_;
    }
    [[nodiscard]] bool reaches(Text wanted) {
        return eventually([&] { return trace() == wanted; });
    }
    void step(Flow flow, Text name, int failures = 0, const StepOptions& with = {}) {
        flow.step(
            name,
            [&] {
                if (note(name) < failures) throw Declined();
            },
            with);
    }
    ParallelStep member(Text name, int failures = 0) {
        return {name, [=, this] {
                    if (note(name) < failures) throw Declined();
                    return name;
                }};
    }
    // Returns the steps as "name:state".
    [[nodiscard]] std::string journal(const Id& job = 1) {
        std::string text;
        const auto shown = admin().workflow(job).value();
        for (const auto& one : shown.steps)
            text += fmt::format("{}{}:{}", text.empty() ? "" : " ", one.name, one.state);
        return text;
    }
    void slow_step(Flow flow) {
        flow.step("slow", [&] { note("slow"), gate.wait(); });
    }
    Id child_of(Flow flow, Text payload = "child", const PushOptions& with = {.keep_result = 1h}) {
        return flow.step("push", [&](Tx& tx) { return publisher->push(tx, payload, with).id; });
    }
    [[nodiscard]] ResultState fate(const Id& id = 1) { return client->result(id, soon).state; }
    // Starts a job that swallows everything, and holds it in its first step.
    void start_two_steps() {
        push("x");
        run([&](Flow flow) {
            try {
                slow_step(flow);
                step(flow, "next");
            } catch (...) {
                note("stopped");
            }
        });
        ASSERT_TRUE(reaches("slow"));
    }

private:
    std::mutex mutex_;
    std::string trace_;
    std::map<std::string, int> counts_;
};
ROWQ_CASES(DurableSteps, cross_section());

using DurableStepsOnLeases = DurableSteps;
ROWQ_CASES(DurableStepsOnLeases, cases_of(ClaimStrategy::lease));

TEST_P(DurableSteps, do_not_start_after_a_cancel_that_no_poll_has_seen) {
    start_two_steps();
    admin().cancel(1, 0s);
    gate.open();
    EXPECT_EQ(fate(), cancelled);
    EXPECT_EQ(trace(), "slow stopped");
    admin().redrive({.ids = {1}});
    EXPECT_EQ(fate(), done);
    EXPECT_EQ(trace(), "slow stopped next");
}

TEST_P(DurableSteps, do_not_start_after_a_shutdown) {
    push("x");
    work([&](Text, const Delivery& delivery) {
        const Workflow flow(delivery);
        flow.step("slow", [&] {
            note("slow");
            return eventually_reported(BrokerEvent::Type::stopping);
        });
        EXPECT_THROW(step(flow, "next"), Interrupted);
    });
    ASSERT_TRUE(reaches("slow"));
    workers.reset();
    EXPECT_EQ(count("attempt = 1"), 1);
}

TEST_P(DurableSteps, of_a_timed_task_start_afresh_in_each_of_its_runs) {
    const auto handler = [&](Text, const Delivery& job) { step(Workflow(job), "send"); };
    const auto later =
        of("retry_after + interval '1 hour'", "datetime(retry_after, '+1 hour')",
           "retry_after + INTERVAL 1 HOUR");
    push("x");
    session().run("UPDATE jobs SET retry_after = " + instant_from_now(database(), -9'000));
    workers.emplace(broker())
        .subscribe(table, "q", handler)
        .sql({.ack = "UPDATE jobs SET retry_after = " + later + " WHERE id = {id}"})
        .poll_interval(often);
    workers->start();
    EXPECT_TRUE(reaches("send send send")) << trace();
}

TEST_P(DurableSteps, that_give_up_by_returning_run_again) {
    const auto handler = [&](Text, const Delivery& delivery) {
        delivery.set_result(Workflow(delivery).step("export", [&]() -> std::string {
            if (note("export") > 0) return "whole";
            EXPECT_TRUE(eventually([&] { return delivery.abort_token().stop_requested(); }));
            return "half";
        }));
    };
    workers.emplace(broker()).subscribe(table, "q", handler).timeout(300ms).backoff(1ms, 1ms);
    workers->start();
    EXPECT_EQ(value_of(push("x")), "whole");
}

TEST_P(DurableStepsOnLeases, do_not_start_after_a_takeover_that_no_renewal_has_seen) {
    start_two_steps();
    session().run(
        "UPDATE jobs SET attempt = attempt + 1, locked_until = " +
        instant_from_now(database(), 600));
    gate.open();
    EXPECT_TRUE(reaches("slow stopped"));
}

class DurableStepsOnLocks : public DurableSteps {
protected:
    // The sessions that hold a row lock or an advisory lock.
    const std::string holders =
        "pg_stat_activity WHERE datname = current_database() AND (state = 'idle in transaction' OR"
        " pid IN (SELECT pid FROM pg_locks WHERE locktype = 'advisory'))";
};
ROWQ_CASES(DurableStepsOnLocks, cases_where([](const Case& c) {
               return c.server == Server::postgres && c.strategy != ClaimStrategy::lease;
           }));

TEST_P(DurableStepsOnLocks, do_not_start_after_the_connection_of_the_lock_has_closed) {
    RelayTo relay(database());
    push("x");
    Broker worker(relay.url(), options());
    worker.subscribe(table, "q", [&](Text, const Delivery& delivery) {
        const bool is_first = ++runs == 1;
        const Workflow flow(delivery);
        flow.step("cut", [&] {
            if (is_first) note("cut"), relay.cut();
        });
        if (is_first) step(flow, "next");
    });
    worker.start();
    EXPECT_EQ(fate(), done);
    EXPECT_EQ(trace(), "cut");
}

TEST_P(DurableStepsOnLocks, that_wait_hold_no_lock_and_no_transaction) {
    push("x");
    run([&](Flow flow) {
        slow_step(flow);
        flow.sleep("nap", 1h);
    });
    ASSERT_TRUE(reaches("slow"));
    EXPECT_GT(rows(holders), 0);
    gate.open();
    ASSERT_TRUE(becomes(1, JobState::waiting));
    EXPECT_TRUE(eventually([&] { return rows(holders) == 0; }));
}

using DurableStepsOnPostgres = DurableSteps;
ROWQ_CASES(DurableStepsOnPostgres, cases_where([](const Case& c) {
               return c.server == Server::postgres && c.strategy == ClaimStrategy::lease;
           }));

TEST_P(DurableStepsOnPostgres, are_not_repeated_for_an_outage_that_their_lease_outlasts) {
    RelayTo relay(database());
    std::atomic<int> refusals = 0;
    const auto refuse = [&](NewConnection&) {
        if (refusals > 0 && refusals-- > 0) throw std::runtime_error("the server is restarting");
    };
    push("x");
    Broker worker(relay.url(), options().on_connect(refuse));
    worker.subscribe(table, "q", [&](Text, const Delivery& delivery) {
        Workflow(delivery).step("charge", [&] {
            if (note("charge") == 0) refusals = 6, relay.cut();
        });
    });
    worker.start();
    EXPECT_EQ(fate(), done);
    EXPECT_EQ(trace(), "charge");
}

TEST_P(DurableStepsOnPostgres, that_sleep_are_not_woken_by_every_process) {
    constexpr int processes = 8, jobs = 8;
    session().run(
        "CREATE SEQUENCE updates; CREATE FUNCTION count_update() RETURNS trigger LANGUAGE plpgsql AS"
        " $$BEGIN PERFORM nextval('updates'); RETURN NULL; END$$; CREATE TRIGGER count_update"
        " BEFORE UPDATE ON rowq_waits EXECUTE FUNCTION count_update()");
    const auto nap = [](Text number, const Delivery& delivery) {
        Workflow(delivery).sleep("nap", 4s + 300ms * std::stoi(number));
    };
    std::list<Broker> fleet;
    for (int i = 0; i < processes; ++i) {
        fleet.emplace_back(broker()).subscribe(table, "q", nap);
        fleet.back().start();
    }
    for (const auto& result : results_of(push_numbers(jobs))) EXPECT_EQ(result.state, done);
    EXPECT_LE(session().number("SELECT last_value FROM updates"), 4 * jobs);
}

// So many steps end at once that they share their statements.
TEST_P(DurableStepsOnLeases, in_a_crowd_notice_each_cancel_takeover_and_earlier_value) {
    constexpr int jobs = 24;
    push_numbers(jobs);
    Receiver<std::string> receiver(workers.emplace(broker()), table, "q");
    receiver.options().max_in_flight(jobs).lease(1h);
    workers->start();
    std::map<Id, Delivery> held;
    while (held.size() < jobs) {
        for (auto& one : receiver.receive(jobs, soon))
            held.emplace(Id(one.delivery.id()), std::move(one.delivery));
    }
    receiver.suspend();
    const auto run_all = [&](Text name, const std::function<void()>& meanwhile) {
        Gate start;
        std::vector<std::future<std::string>> ends;
        for (const auto& job : held) {
            const Workflow flow(job.second);
            ends.push_back(std::async(
                std::launch::async,
                [&start, flow, name, running = flow.begin_step(name)]() mutable {
                    try {
                        start.wait();
                        running.finish(0, "+");
                        const auto value = running.end().at(0).value;
                        return flow.step("next", [&] { return value; }, {.key = name});
                    } catch (const Interrupted&) {
                        return std::string("-");
                    }
                }));
        }
        meanwhile();
        start.open();
        std::string all;
        for (auto& end : ends) all += end.get();
        return all;
    };
    for (const auto& job : held) Workflow(job.second).step("earlier", [] { return "e"; });
    const auto store_first = [&] {
        session().run(
            "UPDATE rowq_promises SET name = replace(name, ':j0:', ':j1:'), call_name = 'first' WHERE call_name = 'earlier'");
    };
    EXPECT_EQ(run_all("first", store_first), std::string(jobs, 'e'));
    const auto stop_some = [&] {
        session().run(
            "UPDATE jobs SET attempt = 3 WHERE id % 4 = 1; UPDATE jobs SET locked_until = NULL WHERE id % 4 = 2");
        for (int id = 3; id <= jobs; id += 4) admin().cancel(id, 0s);
    };
    EXPECT_EQ(run_all("second", stop_some), "---+---+---+---+---+---+");
}

TEST_P(DurableSteps, do_not_compensate_for_a_failure_that_a_timeout_has_caused) {
    const auto handler = [&](Text, const Delivery& delivery) {
        try {
            Workflow(delivery).step("slow", [&] {
                if (eventually([&] { return delivery.stop_token().stop_requested(); }))
                    throw Declined();
            });
        } catch (const std::exception&) {
            note("compensates");
        }
    };
    workers.emplace(broker()).subscribe(table, "q", handler).timeout(300ms).max_attempts(1);
    workers->start();
    EXPECT_EQ(value_of(push("x")), "dead: timed out after 300 ms: no further step was started");
    EXPECT_EQ(trace(), "");
}

TEST_P(DurableSteps, replay_a_caught_failure_until_a_redrive_names_its_step) {
    push("x");
    run(
        [&](Flow flow) {
            step(flow, "reserve");
            try {
                step(flow, "charge", 1, {.max_attempts = 1});
            } catch (const StepFailed& failure) {
                EXPECT_EQ(failure.step() + failure.code() + failure.details(), "chargeerrornull");
                EXPECT_STREQ(failure.what(), "declined");
                step(flow, "release");
                flow.wait_for_event("go");
                throw;
            }
            step(flow, "ship");
        },
        25);
    ASSERT_TRUE(becomes(1, JobState::waiting));
    expect_error(ErrorCode::invalid_config, "cancel it first", [&] {
        return admin().redrive_from_step(1, "charge");
    });
    client->send_event("go");
    EXPECT_EQ(fate(), dead);
    EXPECT_EQ(count("attempt = 1"), 1) << "a retry could only replay the failure";
    admin().redrive({.ids = {1}});
    EXPECT_EQ(fate(), dead);
    EXPECT_EQ(trace(), "reserve charge release");

    EXPECT_PRED_FORMAT2(
        testing::IsSubstring, "--from-step charge", admin().explain(1).reasons.at(0).fix);
    expect_error(
        ErrorCode::not_found, "no step", [&] { return admin().redrive_from_step(1, "charge#2"); });
    for (const bool dry_run : {true, false})
        EXPECT_EQ(
            admin().redrive_from_step(1, "charge", dry_run),
            (std::vector<std::string>{"charge", "release", "go"}));
    EXPECT_EQ(fate(), done);
    EXPECT_EQ(trace(), "reserve charge release charge ship");
}

TEST_P(DurableStepsOnLeases, replay_the_fates_of_jobs_that_were_redriven_since) {
    const auto child = push("child", {.job_group = "g"});
    client->close_job_group("g");
    const auto job = push("x", {.after = {child}, .run_anyway = true});
    run([&](Flow flow) {
        int number = 0;
        for (const bool succeeded :
             {flow.wait_for_jobs({child}).at(0).state == done,
              flow.wait_for_job_group("g").succeeded(), flow.parents().at(0).state == done,
              flow.wait_for_any("first", {WaitTarget::job(child)}).value().job.value().state ==
                  done})
            step(flow, succeeded ? "ship" : "refund", 0, {.key = std::to_string(++number)});
        flow.wait_for_event("go");
    });
    ASSERT_TRUE(reaches("refund refund refund refund") && becomes(job, JobState::waiting));
    broken = false;
    admin().redrive({.ids = {child}});
    ASSERT_EQ(fate(child), done);
    client->send_event("go");
    EXPECT_EQ(fate(job), done);
    EXPECT_EQ(trace(), "refund refund refund refund");
}

TEST_P(DurableSteps, that_died_of_a_child_or_a_timeout_need_only_a_redrive) {
    push("x");
    run([&](Flow flow) {
        if (flow.wait_for_jobs({child_of(flow)}).at(0).state != done) throw Declined();
        if (!flow.wait_for_event("paid", 50ms)) throw std::runtime_error("unpaid");
    });
    EXPECT_EQ(value_of(1), "dead: declined");
    broken = false;
    admin().redrive({.all = true});
    EXPECT_EQ(value_of(1), "dead: unpaid");
    client->send_event("paid");
    EXPECT_PRED_FORMAT2(
        testing::IsNotSubstring, "--from-step", admin().explain(1).reasons.at(0).fix);
    admin().redrive({.all = true});
    EXPECT_EQ(fate(), done);
}

TEST_P(DurableSteps, delay_the_settlement_of_a_handler_that_has_left_them_behind) {
    std::jthread detached;
    push("x");
    run([&](Flow flow) {
        if (++runs > 1) return slow_step(flow);
        detached = std::jthread([this, flow] {
            slow_step(flow);
            expect_error(ErrorCode::closed, "has ended", [&] { step(flow, "late"); });
        });
        if (reaches("slow")) throw Declined();
    });
    ASSERT_TRUE(eventually_reported(BrokerEvent::Type::failed));
    EXPECT_EQ(fate(push("child")), dead);
    EXPECT_EQ(count("id = 1 AND errors IS NULL"), 1);
    gate.open();
    EXPECT_EQ(fate(), done);
    workers.reset();
    EXPECT_EQ(trace(), "slow");
}

TEST_P(DurableSteps, delay_the_settlement_of_an_owned_delivery_which_cannot_succeed_meanwhile) {
    push("x"), push("y");
    Receiver<std::string> receiver(workers.emplace(broker()), table, "q");
    receiver.options().max_in_flight(2).max_attempts(1);
    workers->start();
    auto first = std::move(receiver.receive(1, soon).at(0).delivery);
    auto running = Workflow(first).begin_step("s");
    first.settle_async(ack());
    receiver.receive(1, soon).at(0).delivery.settle(ack());
    EXPECT_EQ(client->result(1).state, pending);
    running.finish(0, "");
    EXPECT_THROW(running.end(), JobFailure);
    EXPECT_EQ(value_of(1), "dead: the handler has returned during step \"s\"");
    EXPECT_EQ(journal(), "s:done");
}

TEST_P(DurableSteps, in_parallel_are_stored_and_retried_one_by_one) {
    push("x");
    run([&](Flow flow) {
        const auto results = flow.parallel(
            "book", {member("c", 1), member("a"), member("b", 3)}, {.concurrency = 1});
        EXPECT_EQ(results.at(0).get() + results.at(1).get(), "ca");
        static_cast<void>(results.at(2).get());
    });
    EXPECT_EQ(value_of(1), "dead: step \"book/b\" failed: declined");
    EXPECT_EQ(journal(), "book/a:done book/b:failed book/c:done");
    admin().redrive({.all = true});
    EXPECT_EQ(fate(), done);
    EXPECT_EQ((std::array{note("a"), note("b"), note("c")}), (std::array{1, 4, 2}));
}

TEST_P(DurableStepsOnLeases, in_parallel_keep_their_bound_and_delay_the_suspension) {
    std::latch three_at_once(3);
    std::atomic<int> started = 0;
    push("x");
    run([&](Flow flow) {
        std::vector<ParallelStep> steps;
        for (const auto* name : {"a", "b", "c", "d", "e"})
            steps.emplace_back(name, [&, name = std::string(name)] {
                if (++started <= 3) three_at_once.arrive_and_wait();
                if (name == "a") throw Declined();
                gate.wait();
            });
        flow.parallel("all", steps, {.backoff = 1h, .concurrency = 3});
    });
    ASSERT_TRUE(eventually([&] { return started == 4; }));
    EXPECT_EQ(journal(), "all/a:retrying");
    EXPECT_EQ(count("locked_until IS NOT NULL"), 1);
    EXPECT_EQ(started, 4);
    gate.open();
    EXPECT_TRUE(becomes(1, JobState::retrying));
    EXPECT_EQ(started, 5);
}

TEST_P(DurableStepsOnLeases, that_overlap_or_repeat_kill_their_job_whatever_it_catches) {
    const std::vector<std::pair<std::string, std::function<void(Flow)>>> mistakes{
        {"one sequence", [&](Flow flow) { flow.step("outer", [&] { step(flow, "inner"); }); }},
        {"parallel()",
         [&](Flow flow) {
             flow.step("outer", [&] {
                 std::async(std::launch::async, [&] { flow.sleep("inner", 0s); }).wait();
             });
         }},
        {"a key of its own", [&](Flow flow) { flow.step("s", [] {}), step(flow, "s"); }},
        {"cannot be stored", [&](Flow flow) { flow.step("s", [] { return Unencodable(); }); }},
        {"must be JSON",
         [&](Flow flow) { flow.step("s", [] { throw StepFailed("code", "message", "{"); }); }}};
    for (const auto& [words, mistake] : mistakes) {
        run([&, &make = mistake](Flow flow) {
            EXPECT_THROW(make(flow), JobFailure);
            EXPECT_THROW(step(flow, "next"), JobFailure);
        });
        EXPECT_PRED_FORMAT2(testing::IsSubstring, words, value_of(push("x")));
    }
    EXPECT_EQ(trace(), "");
    EXPECT_EQ(count("attempt > 1"), 0);
}

TEST_P(DurableStepsOnLeases, do_not_go_on_after_compensating_for_an_error_outside_them) {
    run([&](Flow flow) {
        try {
            step(flow, "reserve");
            if (++runs == 1) throw Declined();
            step(flow, "ship");
        } catch (const Declined&) {
            step(flow, "release");
            throw;
        }
    });
    EXPECT_PRED_FORMAT2(
        testing::IsSubstring, R"(step "ship" where the journal has step "release")",
        value_of(push("x")));
    admin().redrive_from_step(1, "reserve");
    EXPECT_EQ(fate(), done);
    EXPECT_EQ(trace(), "reserve release reserve ship");
}

TEST_P(DurableStepsOnLeases, with_ever_new_names_renew_no_attempt) {
    run([&](Flow flow) { step(flow, std::to_string(++runs)), throw Declined(); });
    EXPECT_EQ(fate(push("x")), dead);
    EXPECT_EQ(trace(), "1");
}

TEST_P(DurableStepsOnLeases, do_not_take_a_pause_for_a_cancel) {
    admin().pause("1");
    run([&](Flow flow) { step(flow, "a"), step(flow, "b"); });
    EXPECT_EQ(fate(push("x")), done);
    EXPECT_EQ(recorder->count(BrokerEvent::Type::started), 1U);
}

TEST_P(DurableStepsOnLeases, replay_the_winner_of_a_race) {
    const auto jobs = push_numbers(12);
    const std::string binary("\0\xff'", 3);
    run([&](Flow flow) {
        const auto first =
            flow.wait_for_any(
                    "verdict", {WaitTarget::event("approved"), WaitTarget::event("rejected")}, 1h)
                .value();
        EXPECT_EQ(first.target.name + first.value, "rejected" + binary);
        EXPECT_FALSE(flow.wait_for_any(
            "late", {WaitTarget::event("approved"), WaitTarget::signal("s")}, 50ms));
        flow.step("count", [&] { ++runs; });
        flow.wait_for_event("go");
        EXPECT_EQ(
            flow.wait_for_any("both", {WaitTarget::event("b"), WaitTarget::event("a")})
                .value()
                .index,
            1U);
    });
    for (const auto& job : jobs) ASSERT_TRUE(becomes(job, JobState::waiting));
    client->send_event("rejected", binary);
    ASSERT_TRUE(eventually([&] { return runs == 12; }));
    for (const auto* name : {"approved", "a", "b", "go"}) client->send_event(name);
    for (const auto& job : jobs) EXPECT_EQ(fate(job), done);
}

TEST_P(DurableSteps, consume_each_signal_once_and_in_order) {
    push("x");
    for (const auto* verdict : {"typo", "colour"}) client->send_signal(1, "review", verdict);
    run([&](Flow flow) {
        step(flow, "draft");
        for (std::string verdict; (verdict = flow.wait_for_signal("review").value()) != "approved";)
            flow.step("mail", [&] { note(verdict); }, {.key = verdict});
    });
    ASSERT_TRUE(becomes(1, JobState::waiting));
    EXPECT_EQ(admin().explain(1).reasons.at(0).code, "waiting_for_signal");
    client->send_signal(1, "review", "size");
    ASSERT_TRUE(reaches("draft typo colour size") && becomes(1, JobState::waiting));
    admin().cancel(1);
    admin().redrive_from_step(1, "review");
    ASSERT_TRUE(reaches("draft typo colour size colour size"));
    client->send_signal(1, "review", "approved");
    EXPECT_EQ(fate(), done);
    expect_error(ErrorCode::not_found, "not sent", [&] { client->send_signal(1, "review"); });
}

TEST_P(DurableStepsOnLeases, do_not_spin_on_an_event) {
    client->send_event("review", "rejected");
    run([&](Flow flow) {
        while (flow.wait_for_event("review") != "approved") step(flow, "mail");
    });
    EXPECT_PRED_FORMAT2(testing::IsSubstring, "use a signal", value_of(push("x")));
    admin().redrive({.all = true});
    EXPECT_EQ(fate(), dead);
    EXPECT_EQ(trace(), "mail");
}

TEST_P(DurableSteps, renew_the_attempts_of_their_job) {
    push("x");
    run([&](Flow flow) {
        for (const auto* name : {"a", "b", "c", "d", "e", "f"}) {
            bool is_new = false;
            flow.step(name, [&] { is_new = true; });
            if (is_new) throw Declined();
        }
        note("z");
        throw Declined();
    });
    EXPECT_EQ(fate(), dead);
    EXPECT_EQ(trace(), "z z");
    admin().redrive({.all = true});
    EXPECT_EQ(fate(), dead);
    EXPECT_EQ(note("z"), 5);
}

TEST_P(DurableSteps, are_retried_like_their_job_and_a_redrive_tries_the_last_one_again) {
    push("x");
    run([&](Flow flow) {
        step(flow, "a", 2);
        step(flow, "b", 4);
    });
    EXPECT_EQ(value_of(1), "dead: step \"b\" failed: declined");
    EXPECT_EQ(trace(), "a a a b b b");
    EXPECT_EQ(count("attempt <= 2"), 1) << "those were not attempts of the job";
    EXPECT_PRED_FORMAT2(
        testing::IsNotSubstring, "--from-step", admin().explain(1).reasons.at(0).fix);
    admin().redrive({.all = true});
    EXPECT_EQ(fate(), done);
    EXPECT_EQ(trace(), "a a a b b b b b");
}

TEST_P(DurableSteps, that_break_a_rule_report_one_failure) {
    push("x");
    run([&](Flow flow) {
        step(flow, "a");
        step(flow, "a");
    });
    EXPECT_EQ(fate(), dead);
    workers.reset();
    EXPECT_EQ(recorder->count(BrokerEvent::Type::failed), 1U);
}

TEST_P(DurableSteps, that_fail_show_in_the_history_the_error_groups_and_the_events) {
    push("x");
    run([&](Flow flow) {
        try {
            step(flow, "a", 2, {.max_attempts = 2});
        } catch (const StepFailed&) {
            step(flow, "b", 1, {.backoff = 1h});
        }
    });
    const auto failed_runs = [&] {
        return admin().history({.filter = {.outcomes = {RunOutcome::failed}}}).runs;
    };
    ASSERT_TRUE(eventually([&] { return failed_runs().size() == 3; }));
    EXPECT_EQ(failed_runs().back().error, "step \"a\" failed: declined");
    EXPECT_EQ(recorder->count(BrokerEvent::Type::failed), 3U);
    EXPECT_EQ(admin().error_groups().at(0).summary, "step \"b\" failed: declined");
    EXPECT_EQ(admin().error_groups().at(0).retrying.value, 1);
    EXPECT_EQ(admin().explain(1).reasons.at(0).code, "backing_off");
    EXPECT_EQ(admin().retry_now({.ids = {1}}), 1);
    EXPECT_EQ(fate(), done);
}

TEST_P(DurableSteps, have_their_own_attempts_and_hold_no_worker_between_them) {
    push("x");
    run(
        [&](Flow flow) {
            step(flow, "a", 2, {.max_attempts = 3, .backoff = 100ms});
            try {
                step(flow, "b", 5, {.max_attempts = 2, .backoff = 0s});
            } catch (const StepFailed& failure) {
                EXPECT_EQ(failure.step(), "b");
            }
            const auto hopeless = [&] {
                throw StepFailed("declined", std::to_string(note("c")), R"({"month": 3})");
            };
            try {
                flow.step("c", hopeless, {.max_attempts = 5});
            } catch (const StepFailed& failure) {
                EXPECT_EQ(failure.code() + failure.details(), R"(declined{"month": 3})");
            }
            const auto polls = [&] {
                if (note("p") < 2) throw JobFailure("not yet", snooze(1ms));
            };
            flow.step("p", polls);
            step(flow, "d", 1, {.max_attempts = 2, .backoff = 1h});
        },
        1);
    ASSERT_TRUE(reaches("a a a b b c p p p d") && becomes(1, JobState::retrying));
    EXPECT_TRUE(
        eventually([&] { return journal() == "a:done b:failed c:failed p:done d:retrying"; }));
}

TEST_P(DurableStepsOnLeases, in_a_loop_never_return_the_value_of_another_key) {
    std::string unmailed = "abcde";
    run([&](Flow flow) {
        for (const char user : std::string(unmailed)) try {
                const auto mail = [&] {
                    note({user}) == 0 && user == 'c' ? throw Declined() : unmailed.erase(0, 1);
                };
                flow.step("mail", mail, {.key = std::string{user}});
            } catch (...) {
                continue;
            }
    });
    EXPECT_PRED_FORMAT2(testing::IsSubstring, "departs", value_of(push("x")));
    admin().redrive_from_step(1, "mail[a]");
    EXPECT_EQ(fate(), done);
    EXPECT_EQ(trace(), "a b c c d e");
}

TEST_P(DurableStepsOnLeases, lose_nothing_if_a_change_is_declared_late) {
    const auto release = [&](int number) {
        return [this, number](Flow flow) {
            step(flow, "first");
            if (number == 1) step(flow, "fax");
            if (number == 4) flow.removed("fax");
            if (number == 2 || (number > 2 && flow.added("check"))) step(flow, "check");
            flow.wait_for_event("go");
            if (number > 1 && flow.added("last")) step(flow, "last");
        };
    };
    push("old");
    run(release(1));
    ASSERT_TRUE(becomes(1, JobState::waiting));
    workers.reset();
    client->send_event("go");
    for (const int forgetful : {2, 3}) {
        run(release(forgetful));
        EXPECT_PRED_FORMAT2(testing::IsSubstring, "the journal has step \"fax\"", value_of(1));
        workers.reset();
        admin().redrive({.all = true});
    }
    run(release(4));
    EXPECT_EQ(fate(), done);
    EXPECT_EQ(fate(push("new")), done);
    EXPECT_EQ(trace(), "first fax last first check last");
}

TEST_P(DurableStepsOnLeases, fail_a_replay_that_ends_before_the_last) {
    run([&](Flow flow) {
        step(flow, "a");
        if (++runs == 2) return;
        step(flow, "b", 1);
    });
    EXPECT_EQ(fate(push("x")), done);
    EXPECT_EQ(trace(), "a b b");
    EXPECT_EQ(runs, 3);
}

// A handler whose guard sees the work of its first step, and so makes no call in a replay.
class GuardedSteps : public DurableSteps {
protected:
    // `then` follows the charge, and makes the job run again.
    void run_guarded(std::function<void(Flow)> then, int max_attempts = 2) {
        run(
            [this, then = std::move(then)](Flow flow) {
                if (is_paid) return;
                flow.step("charge", [&] { is_paid = true; });
                then(flow);
            },
            max_attempts);
    }
    void expect_no_false_success(const Id& id) {
        ASSERT_TRUE(eventually([&] {
            const auto shown = admin().show(id);
            return !shown || shown->job.state == JobState::dead;
        }));
        const auto shown = admin().show(id);
        ASSERT_TRUE(shown) << "the job is done";
        EXPECT_PRED_FORMAT2(
            testing::IsSubstring, "move the guard into a step",
            session().one("SELECT errors FROM jobs WHERE id = " + to_string(id)));
    }
    // The job has no result, which would give it a marker of its own.
    Id push_plain(const PushOptions& with = {}) {
        is_paid = false;
        return publisher->push("order", with).id;
    }

    std::atomic<bool> is_paid = false;
};
ROWQ_EVERY_CASE(GuardedSteps);

using GuardedStepsOnLeases = GuardedSteps;
ROWQ_CASES(GuardedStepsOnLeases, cases_of(ClaimStrategy::lease));

TEST_P(GuardedSteps, fail_after_a_retry_a_sleep_or_a_redrive) {
    run_guarded([&](Flow flow) { step(flow, "ship", 1); });
    expect_no_false_success(push_plain({.headers = R"({"tenant": "ada"})"}));
    EXPECT_PRED_FORMAT2(testing::IsSubstring, "ada", session().one("SELECT headers FROM jobs"));

    run_guarded([&](Flow flow) { flow.sleep("rest", 200ms); });
    expect_no_false_success(push_plain());

    run_guarded([&](Flow) { throw JobFailure("no address", dead_letter()); });
    const auto id = push_plain();
    ASSERT_TRUE(becomes(id, JobState::dead));
    ASSERT_TRUE(eventually([&] { return admin().redrive({.ids = {id}}) == 1; }));
    expect_no_false_success(id);
}

TEST_P(GuardedSteps, fail_after_a_release) {
    run_guarded([&](Flow flow) { flow.halt(); });
    expect_no_false_success(push_plain());
}

// The charge has been made, but the run is interrupted before its value is stored.
TEST_P(GuardedSteps, fail_after_a_first_step_that_has_not_ended) {
    run(
        [&](Flow flow) {
            if (is_paid) return;
            flow.step("charge", [&] {
                is_paid = true;
                flow.halt();
                throw Interrupted();
            });
        },
        2);
    expect_no_false_success(push_plain());
}

// On such a table, the release of a lock would otherwise need no statement.
TEST_P(GuardedSteps, fail_in_a_table_without_attempts_and_the_mark_does_not_reset_their_count) {
    create_table(database(), "plain");
    const auto handler = [&](Text job, const Delivery& delivery) {
        if (note(job) > 0) return;
        const Workflow flow(delivery);
        flow.step("charge", [] {});
        if (job == "fails") throw Declined();
        flow.halt();
    };
    workers.emplace(broker())
        .subscribe(describe(strategy(), {.attempt = false}, "plain"), "q", handler)
        .poll_interval(often)
        .dead_letter("dead")
        .max_attempts(2)
        .backoff(1ms, 1ms);
    workers->start();
    for (const int id : {1, 2}) {
        insert(session(), {.id = id, .payload = id == 1 ? "fails" : "stops"}, "plain");
        ASSERT_TRUE(eventually([&] { return rows("plain WHERE queue = 'dead'") == id; }))
            << trace() << recorder->troubles();
    }
    EXPECT_EQ(trace(), "fails fails stops stops stops");
}

TEST_P(GuardedSteps, fail_if_their_row_cannot_be_marked) {
    const auto description = describe(strategy(), {.headers = false}, "plain");
    create_table(database(), "plain");
    const auto handler = [&](Text job, const Delivery& delivery) {
        if (note(job) > 0) return;
        const Workflow flow(delivery);
        flow.step("charge", [] {});
        flow.halt();
    };
    workers.emplace(broker())
        .subscribe(description, "q", handler)
        .poll_interval(often)
        .dead_letter("dead")
        .max_attempts(1);
    insert(session(), {.id = 1}, "plain");
    workers->start();
    ASSERT_TRUE(eventually([&] { return rows("plain WHERE queue = 'q'") == 0; }));
    EXPECT_EQ(rows("plain WHERE queue = 'dead'"), 1);
}

TEST_P(DurableSteps, refuse_a_push_or_an_event_beside_their_transaction) {
    const auto id = push("x");
    run([&](Flow flow) {
        flow.step("pay", [&](Tx& tx) {
            tx.run("INSERT INTO ledger VALUES ('paid')");
            const Publisher<std::string> own(*workers, table, "other");
            const auto code = ErrorCode::invalid_config;
            expect_error(code, "pass the Tx", [&] { return own.push("receipt"); });
            expect_error(code, "pass the Tx", [&] {
                return WorkflowClient(*workers, table).send_event("paid");
            });
        });
    });
    EXPECT_EQ(fate(id), done);
    EXPECT_EQ(count("queue = 'other'"), 0);
}

TEST_P(GuardedStepsOnLeases, fail_after_a_crash_which_leaves_no_mark) {
    const auto id = push_plain();
    run_guarded([&](Flow flow) { flow.sleep("rest", 24h); });
    ASSERT_TRUE(becomes(id, JobState::waiting));
    session().run("UPDATE jobs SET headers = '{}', attempt = 2, retry_after = created_at");
    expect_no_false_success(id);

    // A new process knows nothing of steps, and this one does not look for the control tables.
    workers.emplace(database().url(), options().use_control_tables(false));
    session().run("UPDATE jobs SET headers = '{}', attempt = 2, failed_at = NULL, errors = NULL");
    workers->subscribe(table, "q", [](Text) {}).poll_interval(often).max_attempts(2);
    workers->start();
    expect_no_false_success(id);
}

TEST_P(GuardedStepsOnLeases, leave_the_handler_of_dead_letters_alone_until_the_job_returns) {
    const auto handler = [&](Text, const Delivery& delivery) {
        if (is_paid) return;
        Workflow(delivery).step("charge", [&] { is_paid = true; });
        throw JobFailure("no address", dead_letter());
    };
    const auto id = push_plain();
    workers.emplace(database().url(), options());
    workers->subscribe(table, "q", handler).poll_interval(often).dead_letter("dead");
    workers->start();
    ASSERT_TRUE(eventually([&] { return rows("jobs WHERE queue = 'dead'") == 1; }));
    session().run("UPDATE jobs SET queue = 'q'");
    ASSERT_TRUE(eventually([&] {
        return session().one("SELECT errors FROM jobs").find("the guard") != std::string::npos;
    }));

    workers.emplace(database().url(), options());
    session().run("UPDATE jobs SET queue = 'dead', retry_after = created_at");
    workers->subscribe(table, "dead", [](Text) {}).poll_interval(often).max_attempts(100);
    workers->start();
    EXPECT_TRUE(eventually([&] { return !admin().show(id); })) << recorder->troubles();
}

using GuardedStepsOnPostgres = GuardedSteps;
ROWQ_CASES(GuardedStepsOnPostgres, cases_where([](const Case& c) {
               return c.server == Server::postgres && c.strategy == ClaimStrategy::lease;
           }));

using GuardedStepsOnRowLocks = GuardedSteps;
ROWQ_CASES(GuardedStepsOnRowLocks, cases_where([](const Case& c) {
               return c.server != Server::sqlite && c.strategy == ClaimStrategy::row_lock;
           }));

TEST_P(GuardedStepsOnRowLocks, cost_a_round_trip_only_for_a_handler_that_can_take_steps) {
    constexpr int jobs = 300;
    const auto round_trips_of = [&](auto handler) {
        push_numbers(jobs, {});
        RelayTo between(database());
        Broker worker(between.url(), options());
        worker.subscribe(table, "q", handler).workers(1).drain();
        worker.run();
        return between.round_trips();
    };
    const int plain = round_trips_of([](Text) {});
    const int with_delivery = round_trips_of([](Text, const Delivery&) {});
    EXPECT_GT(with_delivery - plain, jobs / 2);
    EXPECT_LT(with_delivery - plain, 3 * jobs / 2);
}

TEST_P(GuardedStepsOnRowLocks, keep_no_lock_on_the_journal_and_outlast_its_table) {
    push_plain();
    work([&](Text, const Delivery&) {
        note("run");
        EXPECT_TRUE(gate.wait());
    });
    ASSERT_TRUE(reaches("run"));
    if (mysql()) gate.open(); // InnoDB keeps the metadata locks of a transaction with a row lock
    session().run("ALTER TABLE rowq_promises RENAME TO former_promises");
    gate.open();
    push_plain();
    ASSERT_TRUE(eventually_settled(Outcome::Type::ack, 2)) << recorder->troubles();
    EXPECT_EQ(trace(), "run run");
}

TEST_P(GuardedStepsOnPostgres, cost_an_unmarked_first_attempt_no_read) {
    run([](Flow) {});
    const auto other = database().connect();
    other->run("BEGIN; LOCK TABLE rowq_promises");
    push_plain();
    EXPECT_TRUE(eventually_settled(Outcome::Type::ack)) << recorder->troubles();
}

TEST_P(GuardedStepsOnPostgres, do_not_start_if_their_worker_could_not_mark_the_row) {
    const auto role = session().one("SELECT current_database()") + "_worker";
    const auto columns =
        session().one("SELECT string_agg(column_name, ', ') FROM information_schema.columns "
                      "WHERE table_name = 'jobs' AND column_name <> 'headers'");
    session().run(fmt::format(
        "CREATE ROLE {0}; GRANT ALL ON ALL TABLES IN SCHEMA public TO {0}; "
        "REVOKE UPDATE ON jobs FROM {0}; GRANT UPDATE ({1}) ON jobs TO {0}",
        role, columns));
    const auto url = database().url();
    const auto* separator = url.find('?') == std::string::npos ? "?" : "&";
    workers.emplace(url + separator + "options=-c%20role%3D" + role, options());
    const auto handler = [&](Text, const Delivery& job) { step(Workflow(job), "charge"); };
    workers->subscribe(table, "q", handler).poll_interval(often).max_attempts(1);
    workers->start();
    EXPECT_PRED_FORMAT2(
        testing::IsSubstring, "the right to update the column", value_of(push("x")));
    EXPECT_EQ(trace(), "");
    workers.reset();
    session().run(fmt::format("DROP OWNED BY {0}; DROP ROLE {0}", role));
}

TEST_P(GuardedStepsOnLeases, leave_a_batch_handler_alone) {
    const auto id = push_plain();
    run_guarded([&](Flow flow) { flow.sleep("rest", 24h); });
    ASSERT_TRUE(becomes(id, JobState::waiting));
    workers.emplace(database().url(), options());
    session().run("UPDATE jobs SET attempt = 2, retry_after = created_at");
    workers->subscribe(table, "q", [](std::span<const std::string>) {}).poll_interval(often);
    workers->start();
    EXPECT_TRUE(eventually([&] { return !admin().show(id); })) << recorder->troubles();
}

TEST_P(DurableStepsOnLeases, fail_their_attempt_if_a_stored_value_no_longer_decodes) {
    const auto id = push("x");
    run([&](Flow flow) {
        if (++runs == 1) {
            flow.step("verdict", [] { return "fraud"; });
            throw Declined();
        }
        try {
            flow.step("verdict", [] { return 0; });
        } catch (...) {
            note("swallowed");
        }
    });
    EXPECT_EQ(fate(id), dead);
    EXPECT_PRED_FORMAT2(
        testing::IsSubstring, R"(value of step "verdict" cannot be decoded)", value_of(id));

    run([&](Flow flow) { flow.parallel("both", {member("a")}).front().get<int>(); });
    EXPECT_PRED_FORMAT2(
        testing::IsSubstring, R"(value of step "both/a" cannot be decoded)", value_of(push("y")));
}

TEST_P(DurableStepsOnLeases, that_break_a_rule_fail_in_a_test_broker) {
    rowq::TestDatabase own(database().url());
    TestBroker testing(own, options());
    table = create_standard_table(testing);
    const auto handler = [&](Text, const Delivery& delivery) {
        if (!broken) return;
        Workflow(delivery).step("pay", [&] { broken = false; });
    };
    testing.subscribe(table, "q", handler).max_attempts(1);
    Publisher<std::string> jobs(testing, table, "q");
    for (const bool replays : {true, false}) {
        broken = true;
        testing.replay_after_steps(replays);
        jobs.push("x");
        testing.wait_until_quiet(soon);
        EXPECT_EQ(testing.calls().back().outcome, replays ? dead_letter() : ack());
    }
    EXPECT_PRED_FORMAT2(testing::IsSubstring, "ends before step", testing.calls().at(1).error);
}

TEST_P(DurableStepsOnLeases, show_a_signal_that_came_too_late_as_unread) {
    push("x");
    run([&](Flow flow) { flow.step("last", [&] { client->send_signal(1, "amend", "size"); }); });
    EXPECT_EQ(fate(), done);
    EXPECT_EQ(journal(), "last:done amend:unread");
}

TEST_P(DurableSteps, commit_with_the_writes_on_a_connection_of_the_application) {
    StepSession own(database().connect());
    const std::string binary("\0\xff'%\\", 5);
    push("x");
    run([&](Flow flow) {
        for (const std::string name : {"debit", "credit"}) {
            const auto write = [&](StepSession& in) {
                in.execute("INSERT INTO ledger VALUES (" + literal(name) + ")");
                if (note(name) == 0 && name == "credit") throw Declined();
                return binary;
            };
            EXPECT_EQ(flow.step(name, own, write), binary);
        }
    });
    EXPECT_EQ(fate(), done);
    EXPECT_EQ(trace(), "debit credit credit");
    EXPECT_EQ(rows("ledger"), 2);
}

TEST_P(DurableStepsOnLeases, refuse_a_connection_on_which_they_could_not_commit_once) {
    const auto other = make_database(GetParam().server);
    StepSession own(database().connect()), foreign(other->connect());
    const auto refusal = [&](StepSession& on, const char* statement) {
        run([&, statement](Flow flow) {
            flow.step("s", on, [&] { note("ran"), on.execute(statement); });
        });
        return value_of(push("x"));
    };
    own.begin();
    EXPECT_PRED_FORMAT2(testing::IsSubstring, "open transaction", refusal(own, "SELECT 1"));
    own.rollback();
    EXPECT_PRED_FORMAT2(
        testing::IsSubstring, sqlite() ? "no such table" : "queue's database",
        refusal(foreign, "SELECT 1"));
    EXPECT_EQ(trace(), "");
}

TEST_P(DurableStepsOnLeases, notice_a_function_that_ends_their_transaction) {
    StepSession own(database().connect());
    for (const auto& [statement, words] :
         {std::pair("COMMIT", "has committed"), std::pair("ROLLBACK", "has rolled back")}) {
        run([&, end = statement](Flow flow) {
            flow.step("s", own, [&] { note(end), own.execute(end); });
        });
        EXPECT_PRED_FORMAT2(testing::IsSubstring, words, value_of(push("x")));
    }
    admin().redrive({.ids = {1}});
    EXPECT_EQ(fate(), dead);
    EXPECT_EQ(trace(), "COMMIT ROLLBACK");
}

TEST_P(DurableStepsOnLeases, do_not_pass_an_error_of_the_database_off_as_their_failure) {
    session().run(
        sqlite()
            ? "CREATE TRIGGER no BEFORE INSERT ON rowq_promises WHEN new.call_name = 'charge' BEGIN SELECT RAISE(ABORT, 'no'); END"
            : "ALTER TABLE rowq_promises ADD CHECK (call_name <> 'charge')");
    run(
        [&](Flow flow) {
            try {
                flow.step("charge", [] {});
            } catch (const std::exception&) {
                step(flow, "release");
            }
        },
        1);
    EXPECT_EQ(fate(push("x")), dead);
    EXPECT_EQ(trace(), "");
}

TEST_P(DurableStepsOnLeases, find_the_events_and_signals_that_came_during_a_long_sleep) {
    rowq::TestDatabase own(database().url());
    TestBroker testing(own, options());
    table = create_standard_table(testing);
    client.emplace(testing, table);
    testing.subscribe(table, "q", [&](Text, const Delivery& delivery) {
        const Workflow flow(delivery);
        flow.sleep("trial", 14 * 24h);
        for (const auto* name : {"paid", "brief"})
            note(flow.wait_for_event(name, 0s).value_or("-"));
        note(flow.wait_for_signal("s", 0s).value_or("-"));
    });
    const auto job = Publisher<std::string>(testing, table, "q").push("x").id;
    client->send_event("paid", "event");
    client->send_event("brief", "expired", 1h);
    for (const auto* value : {"signal", "unconsumed"}) client->send_signal(job, "s", value);
    for (int day = 0; day <= 24; day += 3, testing.advance(72h)) testing.wait_until_quiet(soon);
    EXPECT_EQ(trace(), "event - signal");
    EXPECT_EQ(own.run("SELECT owner FROM rowq_promises").size(), 0U);
}

TEST_P(DurableStepsOnLeases, a_group_finishes_without_a_member_that_is_removed) {
    const auto hopeless = push("bad", {.job_group = "g"});
    push("ok", {.job_group = "g"});
    const auto callback = push("c", {.after_job_group = "g"});
    client->close_job_group("g");
    work_on_graphs();
    ASSERT_EQ(fate(callback), dead);
    expect_error(ErrorCode::not_found, "not a member", [&] {
        admin().remove_from_job_group("other", hopeless);
    });
    admin().remove_from_job_group("g", hopeless);
    EXPECT_TRUE(eventually([&] { return value_of(callback) == "c(ok)"; }));
}

TEST_P(DurableSteps, are_cancelled_with_their_children_but_not_with_a_shared_job) {
    const auto root = push("root"), shared = push("shared", {.delay = 1h}),
               stranger = push("stranger");
    work([&](Text job, const Delivery& delivery) {
        const Workflow flow(delivery);
        if (job == "root") child_of(flow, "middle");
        if (job == "middle") child_of(flow, "leaf", {.job_group = "g"});
        if (job == "leaf")
            flow.step("s", [&] {
                return note("leaf"), eventually([&] { return delivery.cancelled(); });
            });
        flow.wait_for_jobs({shared});
    });
    ASSERT_TRUE(
        reaches("leaf") && becomes(stranger, JobState::waiting) &&
        becomes(root, JobState::waiting));
    EXPECT_EQ(admin().cancel_with_children(root, soon).cancelled, 3);
    EXPECT_TRUE(client->job_group("g").cancelled);
    EXPECT_EQ(count("failed_at IS NULL"), 2);
    expect_error(ErrorCode::not_found, "no job", [&] { return admin().cancel_with_children(99); });
}

}} // namespace rowq::test
