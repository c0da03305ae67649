// The decisions of workflows that need no database: what is replayed, and when a job is settled or wakes.
#include "features/workflow/call_gate.hpp"
#include "features/workflow/journal.hpp"
#include "features/workflow/wake_pass.hpp"

#include <gtest/gtest.h>

#include <random>

namespace rowq::detail::workflow { namespace {

using namespace std::chrono_literals;

class StepJournal : public testing::Test {
protected:
    using enum Record::State;
    using Type = CallName::Type;

    // Makes a call. Returns "replays", "runs" or the error. A call that runs gets the state `end`.
    std::string call(
        const CallName& name, const Names& members = {}, Record::State end = done) try {
        auto entry = journal.find(name, members);
        const bool is_replay = entry.has_ended();
        if (!entry.record.has_ended()) store(entry.record, members.empty() ? end : done);
        for (auto& member : entry.members) {
            if (!member.second.has_ended()) store(member.second, end);
        }
        journal.update(entry);
        return is_replay ? "replays" : "runs";
    } catch (const JobFailure& failure) {
        return failure.what();
    }
    std::string step(const std::string& name, Record::State end = done) {
        return call({Type::step, name}, {}, end);
    }
    void store(Record& record, Record::State state) {
        record.state = state;
        record.stored_as = record.version = 1;
        rows[record.key.text()] = record.encoded();
    }
    void restart(const std::string& incarnation = "job") {
        std::vector<Record> records;
        for (const auto& row : rows) records.push_back(Record::decode(row.second).value());
        journal = {incarnation, records};
    }
    void die() {
        for (auto& record : journal.reopened_failures()) store(record, record.state);
        restart();
    }
    static bool has(const std::string& text, const char* words) {
        return text.find(words) != std::string::npos;
    }

    std::map<std::string, Promise> rows;
    Journal journal{"job", {}};
};

TEST_F(StepJournal, ignores_an_earlier_job_with_the_same_id) {
    step("a");
    restart("heir");
    EXPECT_EQ(step("b"), "runs");
}

TEST_F(StepJournal, compares_the_type_the_name_and_the_key) {
    call({Type::step, "mail", "1"});
    restart();
    for (const auto& other :
         {CallName{Type::sleep, "mail", "1"}, {Type::step, "fax", "1"}, {Type::step, "mail", "2"}})
        EXPECT_PRED2(has, call(other), "where the journal has step \"mail[1]\"");
    EXPECT_THROW(journal.check_complete(), JobFailure);
    EXPECT_EQ(call({Type::step, "mail", "1"}), "replays");
    EXPECT_NO_THROW(journal.check_complete());
}

TEST_F(StepJournal, lets_only_a_wait_repeat) {
    for (int i = 0; i < 2; ++i) EXPECT_EQ(call({Type::sleep, "nap"}), "runs");
    EXPECT_EQ(Record::decode(rows.rbegin()->second).value().label(), "nap#2");
    step("a");
    EXPECT_PRED2(has, step("a"), "a key of its own");
}

TEST_F(StepJournal, keeps_the_place_of_a_step_that_has_attempts_left) {
    step("charge", open);
    EXPECT_PRED2(has, step("release"), "departs");
    restart();
    EXPECT_FALSE(journal.added("check", ""));
    EXPECT_EQ(step("charge"), "runs");
}

TEST_F(StepJournal, reopens_a_failure_only_if_it_is_last_and_the_run_has_seen_it) {
    step("a", failed), step("b", failed);
    restart();
    step("a");
    EXPECT_TRUE(journal.reopened_failures().empty());
    step("b");
    die();
    EXPECT_EQ(step("a"), "replays");
    EXPECT_EQ(step("b"), "runs");
}

TEST_F(StepJournal, never_resumes_a_removed_step_after_a_later_one) {
    step("old", open);
    restart();
    EXPECT_FALSE(journal.removed("old", ""));
    EXPECT_EQ(step("new"), "runs");
    restart(); // the deploy is rolled back
    EXPECT_PRED2(has, step("old"), "given up for step \"new\"");
}

TEST_F(StepJournal, compares_the_members_of_a_parallel_call_in_any_order) {
    const CallName all{Type::parallel, "all"};
    call(all, {"a", "b"});
    restart();
    EXPECT_PRED2(has, call(all, {"a", "b", "c"}), "now include \"c\"");
    EXPECT_PRED2(has, call(all, {"b"}), "no longer include \"a\"");
    EXPECT_TRUE(journal.added("b", "") && !journal.added("c", ""));
    EXPECT_EQ(call(all, {"b", "a"}), "replays");
    restart();
    EXPECT_TRUE(journal.removed("a", ""));
    EXPECT_EQ(call(all, {"b"}), "replays");
    restart();
    journal.removed("a", ""); // a step of that name has moved into the call
    EXPECT_EQ(call(all, {"a", "b"}), "replays");
}

// Each run makes random calls, and stops at its first error.
TEST_F(StepJournal, starts_new_work_only_after_the_run_has_repeated_all_earlier_calls) {
    for (unsigned seed = 0; seed < 2'000; ++seed) {
        std::mt19937 random(seed);
        std::string recorded;
        rows.clear();
        for (int run = 0; run < 10; ++run) {
            restart();
            for (std::string path; path.size() < 6;) {
                const char name = static_cast<char>('a' + 2 * path.size() + (random() % 5 == 0));
                const auto end = std::array{done, done, failed, open}[random() % 4];
                const auto answer = step({name}, end);
                path += name;
                if (answer == "runs") {
                    ASSERT_TRUE(path.starts_with(recorded)) << seed;
                    recorded = path;
                    if (end == open) break;
                } else {
                    ASSERT_EQ(answer == "replays", recorded.starts_with(path)) << seed;
                    if (answer != "replays") break;
                }
            }
        }
    }
}

TEST(StepRecord, survives_its_row) {
    const Record record{
        .key = {"job", RecordKey::Type::entry, 7, "a:b"},
        .call = {CallName::Type::parallel, "fetch", "17"},
        .state = Record::State::failed,
        .value = encode_failure(StepFailed(StepFailed::Contents{"code", "message", "[]", "trace"})),
        .failed_attempts = 3,
        .until = Timestamp(5s)};
    const auto read = Record::decode(record.encoded()).value();
    EXPECT_EQ(read.encoded().call, record.encoded().call);
    EXPECT_TRUE(read.call == record.call && read.state == record.state);
    const auto failure = failure_of(read);
    EXPECT_EQ(
        failure.step() + failure.code() + failure.what() + failure.details() + failure.trace(),
        "fetch[17]/a:bcodemessage[]trace");
}

TEST(StepRecord, distrusts_rows_and_messages) {
    for (const auto* name : {"", "end", "job:", "job:j:", "job:j-1:"})
        EXPECT_FALSE(Record::decode({.name = name})) << name;
    EXPECT_EQ(
        Record::decode({.name = ":j0:", .call = {.failed_attempts = -5}}).value().failed_attempts,
        0);
    EXPECT_EQ(as_field(std::string("a\0b", 3)), std::string("a b\0", 4));
}

TEST(StepRecord, without_an_incarnation_may_belong_to_any_job) {
    EXPECT_TRUE(RecordKey::may_belong_to(":j0:", "job"));
    EXPECT_TRUE(RecordKey::may_belong_to("job:j0:", ""));
    EXPECT_FALSE(RecordKey::may_belong_to("earlier:j0:", "job"));
}

TEST(StepGate, keeps_the_first_cause_of_a_halt) {
    CallGate gate;
    gate.enter({});
    EXPECT_THROW(gate.enter({}), JobFailure);
    gate.leave();
    gate.suspend({{.owner = "event:e"}});
    EXPECT_THROW(gate.enter({}), JobFailure);
    EXPECT_TRUE(gate.waits().empty());
}

TEST(StepGate, settles_after_the_open_call_and_then_admits_none) {
    CallGate gate;
    int settlements = 0;
    EXPECT_FALSE(gate.after_open_call([&] { ++settlements; }));
    gate.enter({});
    gate.close();
    EXPECT_TRUE(gate.after_open_call([&] { ++settlements; }));
    gate.halt(std::make_exception_ptr(Interrupted()));
    gate.leave();
    EXPECT_EQ(settlements, 1);
    EXPECT_THROW(gate.enter({}), Error);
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
