// The decisions of workflows that need no database: what is replayed, and when a job suspends or wakes.
#include "features/workflow/branches.hpp"
#include "features/workflow/journal.hpp"
#include "features/workflow/wake_pass.hpp"
#include "support/scale.hpp"

#include <gtest/gtest.h>

#include <future>

namespace rowq::detail::workflow { namespace {

using namespace std::chrono_literals;

class StepJournal : public testing::Test {
protected:
    using enum Record::State;
    using Type = StepName::Type;

    // The record's value is its arguments.
    static Record mail(std::size_t use, const std::string& to, Record::State state = done) {
        return {{"job", Type::step, use, "mail"}, state, to, to, 1, 2, 2};
    }
    void load(std::vector<Record> stored) { journal = {"job", std::move(stored)}; }
    std::string replay(const Journal::Arguments& arguments, const Branch& branch = {}) {
        const auto use = journal.next(Type::step, "mail", arguments, branch);
        if (use.differs) return "differs";
        return use.record.state == retry ? "runs" : use.record.value.value_or("");
    }
    Record call(const Branch& branch, Type type = Type::step) {
        return journal.next(type, "other", {}, branch).record;
    }
    void fail_in(const Branch& branch, Type type = Type::step) {
        auto failure = call(branch, type);
        failure.ended = journal.next_position(0);
        journal.open_failure(failure, branch);
    }
    // Returns the state in which the oldest open failure is stored before the branch's next step.
    Record::State go_on_in(const Branch& branch) {
        call(branch);
        return journal.before_new_work(branch).at(0).state;
    }

    Journal journal{"job", {}};
};

TEST_F(StepJournal, ignores_an_earlier_job_with_the_same_id) {
    journal = {"later job", {mail(0, "a")}};
    EXPECT_EQ(replay({"a"}), "runs");
}

TEST_F(StepJournal, finds_each_item_of_a_loop_once_and_in_any_order) {
    load({mail(0, "a"), mail(1, "b"), mail(2, "a")});
    for (const auto* item : {"b", "a", "a"}) EXPECT_EQ(replay({item}), item);
    EXPECT_EQ(journal.next(Type::step, "mail", {"a"}, {}).record.name.occurrence, 3U);
}

TEST_F(StepJournal, replays_in_turn_what_an_older_release_stored_without_arguments) {
    load({mail(0, ""), mail(1, "a")});
    EXPECT_EQ(replay({"a"}), "");
    EXPECT_EQ(replay({"a"}), "a");
}

TEST_F(StepJournal, allows_other_arguments_only_for_a_step_that_runs_again) {
    load({mail(0, "a", retry), mail(1, "b")});
    EXPECT_EQ(journal.next(Type::step, "mail", {"x"}, {}).record.arguments, "x");
    EXPECT_EQ(replay({"y"}), "differs");
}

TEST_F(StepJournal, compares_inferred_arguments_once_the_name_repeats) {
    load({mail(0, "a")});
    EXPECT_EQ(replay({.hash = "b", .are_inferred = true}), "a");
    EXPECT_EQ(replay({.hash = "c", .are_inferred = true}), "differs");
    load({mail(0, "a"), mail(1, "b")});
    EXPECT_EQ(replay({.hash = "c", .are_inferred = true}), "differs");
}

TEST_F(StepJournal, keeps_its_order_whatever_the_clock_and_the_rows_say) {
    auto record = mail(0, "a");
    load({record});
    EXPECT_GT(journal.next_position(1), record.ended);
    record.ended = INT64_MAX;
    load({record});
    EXPECT_GT(journal.next_position(1), INT64_MAX / 2);
}

TEST_F(StepJournal, takes_only_a_finished_step_for_the_latest) {
    load(
        {mail(0, "a"),
         {.name = {"job", Type::step, 0, "earlier"}, .ended = 1},
         {.name = {"job", Type::step, 0, "failed"}, .state = retry, .ended = 3},
         {.name = {"job", Type::progress}, .ended = 4},
         {.name = {"job", Type::event_deadline}, .ended = 5}});
    EXPECT_TRUE(journal.unreached_latest());
    replay({"a"});
    EXPECT_FALSE(journal.unreached_latest());
}

TEST_F(StepJournal, misses_a_compensation_until_the_run_is_past_it) {
    load(
        {{.name = {"job", Type::step, 0, "undo"}, .ended = 1, .follows_unrecorded_error = true},
         mail(0, "a"),
         mail(1, "b")});
    const Branch main_branch, background{.id = 1}, other{.id = 2};
    EXPECT_TRUE(journal.skipped_compensation(background));

    replay({"a"}, background);
    EXPECT_FALSE(journal.skipped_compensation(background));
    EXPECT_TRUE(journal.skipped_compensation(main_branch));
    EXPECT_TRUE(journal.skipped_compensation(other));

    replay({"b"}, main_branch);
    EXPECT_FALSE(journal.skipped_compensation(main_branch));
    EXPECT_FALSE(journal.skipped_compensation(other));
}

TEST_F(StepJournal, finds_a_compensation_that_a_deploy_has_moved_to_another_branch) {
    auto compensation = mail(0, "a");
    compensation.follows_unrecorded_error = true;
    load({compensation});
    replay({"a"}, {.id = 1});
    EXPECT_FALSE(journal.skipped_compensation({}));
}

TEST_F(StepJournal, tells_a_compensation_from_a_parallel_step) {
    const auto outcome = [&](const Branch& failing, const Branch& next) {
        load({});
        call({}), call({.id = 2}); // only branch 3 is new
        fail_in(failing);
        return go_on_in(next);
    };
    EXPECT_EQ(outcome({.id = 1}, {.id = 1}), handled);
    EXPECT_EQ(outcome({.id = 1}, {}), handled);
    EXPECT_EQ(outcome({.id = 1}, {.id = 2}), seen);
    EXPECT_EQ(outcome({.id = 1}, {.id = 2, .is_in_catch = true}), handled);
    EXPECT_EQ(outcome({.id = 1}, {.id = 2, .follows_failures_up_to = 1}), handled);
    EXPECT_EQ(outcome({.id = 1}, {.id = 3}), handled);
    EXPECT_EQ(outcome({.id = 1}, {.id = 3, .follows_failures_up_to = 0}), seen);
    EXPECT_EQ(outcome({}, {.id = 3, .follows_failures_up_to = 0}), handled);
}

TEST_F(StepJournal, keeps_a_failure_open_that_is_later_than_those_which_a_branch_follows) {
    const auto first = std::make_shared<CallProgress>(), second = std::make_shared<CallProgress>();
    fail_in({.id = 1, .progress = first});
    fail_in({.id = 1, .progress = second});
    go_on_in({.id = 2, .follows_failures_up_to = 1});
    EXPECT_FALSE(first->has_open_failure);
    EXPECT_TRUE(second->has_open_failure);
}

TEST_F(StepJournal, lists_only_the_answers_that_a_call_will_replay) {
    load(
        {{.name = {"job", Type::step, 0, "charge"}, .state = handled, .ended = 5},
         {.name = {"job", Type::sleep, 0, "pause"}, .value = "2", .ended = 1},
         {.name = {"job", Type::sleep, 0, "longer"}, .value = "4", .ended = 7},
         {.name = {"job", Type::step, 0, "ship"}, .state = retry, .ended = 2},
         {.name = {"job", Type::event_deadline}, .ended = 3},
         {.name = {"job", Type::progress}, .ended = 4},
         {.name = {"job", Type::parents}, .ended = 6}});
    std::string listed;
    for (const auto& one : journal.unused_answers(3'000))
        listed += std::to_string(one.position) + one.name + ";";
    EXPECT_EQ(listed, "5charge;2001pause;");
}

TEST_F(StepJournal, attributes_a_catch_to_the_branchs_own_failure_until_it_has_left_that_catch) {
    for (const bool is_replayed : {false, true}) {
        load({mail(0, "a", is_replayed ? handled : done)});
        replay({"a"}, {.id = 2});
        fail_in({.id = 1});
        if (!is_replayed) fail_in({.id = 2});
        EXPECT_EQ(go_on_in({.id = 2, .is_in_catch = true}), seen);
        call({.id = 2});
        EXPECT_EQ(go_on_in({.id = 2, .is_in_catch = true}), handled);
    }
}

TEST_F(StepJournal, marks_a_step_in_a_catch_that_no_failure_explains) {
    const auto is_marked = [&] { return call({.is_in_catch = true}).follows_unrecorded_error; };
    EXPECT_TRUE(is_marked());
    fail_in({});
    EXPECT_FALSE(is_marked());
    load({mail(0, "a", handled)});
    replay({"a"});
    EXPECT_FALSE(is_marked());
}

TEST_F(StepJournal, replaces_a_seen_failure_but_never_retries_a_handled_one) {
    call({.id = 2});
    fail_in({.id = 1});
    const auto first = journal.before_new_work({.id = 2}).at(0);
    EXPECT_TRUE(journal.before_new_work({.id = 2}).empty());
    EXPECT_EQ(journal.before_new_work({.id = 1}).at(0).stored_as, first.ended);
    EXPECT_TRUE(journal.settle(lifecycle::Event::die).stored.empty());
}

TEST_F(StepJournal, settles_an_open_timeout_and_forgets_its_deadline_only_when_the_job_dies) {
    using Ending = lifecycle::Event;
    const std::map<Ending, Record::State> states{
        {Ending::wait, seen}, {Ending::ack, handled}, {Ending::retry, retry}, {Ending::die, retry}};
    for (const auto& [ending, state] : states) {
        load({{.name = {"job", Type::event_deadline, 0, "other"}}});
        fail_in({}, Type::event);
        const auto changes = journal.settle(ending);
        EXPECT_EQ(changes.stored.at(0).state, state);
        EXPECT_EQ(changes.removed.size(), ending == Ending::die ? 1U : 0U);
    }
}

TEST(StepRecord, survives_its_row) {
    const Record record{
        {"job", StepName::Type::step, 12, "a:b"},
        Record::State::seen,
        "value",
        "hash",
        3,
        4,
        4,
        2,
        Timestamp(5s),
        true};
    const auto members = [](const Record& r) {
        return std::tuple(
            r.name.text(), r.state, r.value, r.arguments, r.began, r.ended, r.stored_as,
            r.failed_attempts, r.retry_at, r.follows_unrecorded_error);
    };
    EXPECT_TRUE(members(Record::decode(record.encoded()).value()) == members(record));
}

TEST(StepRecord, distrusts_rows_and_messages) {
    for (const auto* name : {"", "end", "job:", "job:sx:a"}) EXPECT_FALSE(StepName::parse(name));
    const Promise unknown{.name = "job:s0:a", .state = ResultState::expired};
    EXPECT_EQ(Record::decode(unknown).value().state, Record::State::retry);
    EXPECT_EQ(as_field({'a', '\0', 'b'}), as_field("a b"));
}

TEST(StepRecord, without_an_incarnation_may_belong_to_any_job) {
    EXPECT_TRUE(StepName::may_belong_to(":s0:a", "job"));
    EXPECT_TRUE(StepName::may_belong_to("job:s0:a", ""));
    EXPECT_FALSE(StepName::may_belong_to("job:s0:a", "later job"));
}

class RunBranches : public testing::Test {
protected:
    Branches branches;
    const Branches::Waits for_event{{.owner = "event:go"}};
};

TEST_F(RunBranches, stay_awake_for_a_running_step) {
    branches.begin_call({}), branches.begin_call({});
    EXPECT_NO_THROW(branches.wait({}, for_event, Branches::idle_time + 50ms));
    branches.end_call({});
    EXPECT_THROW(branches.wait({}, for_event, test::soon), Suspended);
    EXPECT_THROW(branches.begin_call({}), Suspended);
}

TEST_F(RunBranches, stay_awake_for_a_branch_that_is_about_to_make_a_call) {
    const auto start = std::chrono::steady_clock::now();
    branches.begin_call({.id = 1});
    EXPECT_THROW(branches.wait({}, for_event, test::soon), Suspended);
    EXPECT_GE(std::chrono::steady_clock::now() - start, Branches::idle_time);
}

TEST_F(RunBranches, stay_awake_while_another_is_busy) {
    int asked = 0;
    const Branch branch{.others_are_busy = [&](std::size_t) { return ++asked < 3; }};
    branches.begin_call(branch);
    EXPECT_THROW(branches.wait(branch, for_event, test::soon), Suspended);
    EXPECT_EQ(asked, 3);
    EXPECT_EQ(branches.cutoffs(), 0);
}

TEST_F(RunBranches, cut_off_one_that_never_ends_and_set_a_timer) {
    const Branch branch{.others_are_busy = [](std::size_t) { return true; }};
    for (const auto& patience :
         {Branches::Patience{.earlier_cutoffs = 2, .first = 1ms}, {2, {}, 1h}}) {
        Branches run;
        run.set_patience(patience);
        run.begin_call(branch);
        EXPECT_THROW(run.wait(branch, for_event, test::soon), Suspended);
        EXPECT_EQ(run.cutoffs(), 3);
        EXPECT_EQ(run.waits({}).at(1).until, Timestamp(15s));
    }
}

TEST_F(RunBranches, tell_a_late_call_from_a_reaction_to_the_suspension) {
    branches.begin_call({});
    EXPECT_THROW(branches.wait({}, for_event, test::soon), Suspended);
    EXPECT_THROW(branches.begin_call({}), Suspended);
    EXPECT_THROW(branches.begin_call({.id = 1, .is_in_catch = true}), Suspended);
    EXPECT_EQ(branches.cutoffs(), 0);
    EXPECT_THROW(branches.begin_call({.id = 1}), Suspended);
    EXPECT_EQ(branches.cutoffs(), 1);
}

TEST_F(RunBranches, suspend_until_the_first_of_them_can_go_on) {
    const std::vector<Branches::Waits> wanted{
        {{.owner = "job:ended"}, {.owner = "job:pending"}},
        {{.owner = "sleep:nap", .until = Timestamp(2s)}},
        {{.owner = "sleep:nap", .until = Timestamp(1s)}},
        {{.owner = "sleep:nap", .until = Timestamp(3s)}}};
    std::vector<std::future<void>> calls(wanted.size());
    for (std::size_t i = 0; i < calls.size(); ++i) branches.begin_call({});
    for (std::size_t i = 0; i < calls.size(); ++i)
        calls[i] = std::async(std::launch::async, [&, i] {
            EXPECT_THROW(branches.wait({}, wanted[i], test::soon), Suspended);
        });
    calls.clear();
    const Promises outcomes{{"job:ended", {.state = ResultState::done}}, {"job:pending", {}}};
    EXPECT_EQ(judge(branches.waits({}), outcomes, Timestamp(0s)).kind, Verdict::Kind::waits);
    EXPECT_EQ(judge(branches.waits({}), outcomes, Timestamp(1s)).kind, Verdict::Kind::ready);
}

TEST_F(RunBranches, do_not_suspend_for_a_wait_that_the_handler_has_given_up) {
    std::stop_source unwanted;
    unwanted.request_stop();
    branches.begin_call({});
    EXPECT_THROW(branches.wait({.stop = unwanted.get_token()}, for_event, test::soon), Interrupted);
    branches.close();
    EXPECT_THROW(branches.wait({}, for_event, test::soon), Interrupted);
    branches.halt(std::make_exception_ptr(Interrupted()));
    EXPECT_FALSE(branches.halted_by());
    EXPECT_THROW(branches.begin_call({}), Error);
}

TEST_F(RunBranches, keep_the_first_cause_of_a_halt) {
    branches.begin_call({});
    branches.halt(std::make_exception_ptr(JobFailure("first")));
    branches.halt(std::make_exception_ptr(Interrupted()));
    EXPECT_THROW(branches.wait({}, for_event, test::soon), JobFailure);
}

TEST_F(RunBranches, settle_after_the_last_call) {
    int settlements = 0;
    EXPECT_FALSE(branches.after_last_call([&] { ++settlements; }));
    branches.begin_call({}), branches.begin_call({});
    EXPECT_TRUE(branches.after_last_call([&] { ++settlements; }));
    for (const int expected : {0, 1}) {
        branches.end_call({});
        EXPECT_EQ(settlements, expected);
    }
}

TEST(WaitVerdict, depends_on_the_relation_and_the_outcomes) {
    using enum Wait::Relation;
    using enum Verdict::Kind;
    const Promises outcomes{
        {"job:done", {.state = ResultState::done}},
        {"job:dead", {.state = ResultState::dead}},
        {"job:pending", {}}};
    const auto verdict = [&](Wait::Relation relation, std::initializer_list<const char*> owners) {
        std::vector<Wait> all;
        for (const auto* one : owners) all.push_back({.owner = one, .relation = relation});
        return judge(all, outcomes, {}).kind;
    };
    EXPECT_EQ(verdict(after, {"job:pending", "job:done"}), waits);
    EXPECT_EQ(verdict(after, {"job:pending", "job:dead"}), failed);
    EXPECT_EQ(verdict(after_any, {"job:done", "job:dead"}), ready);
    EXPECT_EQ(verdict(after_any, {"job:unknown"}), failed);
    EXPECT_EQ(verdict(after, {"group:unknown"}), failed);
    EXPECT_EQ(verdict(awaits, {"job:unknown"}), ready) << "the handler gets the error";
    EXPECT_EQ(verdict(awaits, {"event:unsent"}), waits);
    EXPECT_EQ(verdict(awaits_any, {"event:unsent", "job:dead"}), ready);
}

}} // namespace rowq::detail::workflow
