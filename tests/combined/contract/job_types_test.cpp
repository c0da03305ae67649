// Types that declare their kind, the handles that a broker gives out, and binary payloads.
#include "support/matrix.hpp"
#include "support/native_handles.hpp"

#include <rowq/admin.hpp>
#include <rowq/json.hpp>
#include <rowq/receiver.hpp>
#include <rowq/rowq.hpp>
#include <rowq/testing.hpp>
#include <rowq/workflow.hpp>

#include <sstream>
#include <unordered_set>

namespace rowq::test::job_types {

using namespace std::chrono_literals;

struct Email {
    static constexpr JobType job_type{
        .kind = "email", .priority = 3, .max_attempts = 2, .backoff = 1h};
    std::string to;
};
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE_WITH_DEFAULT(Email, to)

struct Report {
    static constexpr JobType job_type{.kind = "report", .queue = "reports", .keep_result = 1h};
    int month = 0;
};
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE_WITH_DEFAULT(Report, month)

struct UrgentEmail : Email {}; // inherits the kind

struct Undeclared {
    int number = 0;
};
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE_WITH_DEFAULT(Undeclared, number)

struct Foreign {
    int number = 0;
};
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE_WITH_DEFAULT(Foreign, number)

} // namespace rowq::test::job_types

template <>
inline constexpr rowq::JobType rowq::job_type<rowq::test::job_types::Foreign>{.kind = "foreign"};

namespace rowq::test::job_types { namespace {

class JobTypes : public QueueTest {
protected:
    void SetUp() override {
        QueueTest::SetUp();
        if (IsSkipped()) return;
        worker.emplace(database().url(), options());
        table = create_standard_table(*worker, {.name = "typed", .claim = strategy()});
        publisher.emplace(*worker, table);
    }
    void TearDown() override { worker.reset(); }

    // The values of a column, in the order of the ids.
    std::string stored(const std::string& column) {
        std::string all;
        const int rows = std::stoi(session().one("SELECT count(*) FROM typed"));
        for (int i = 0; i < rows; ++i)
            all += session().one(
                       "SELECT " + column + " FROM typed ORDER BY id LIMIT 1 OFFSET " +
                       std::to_string(i)) +
                   " ";
        return all;
    }

    std::optional<Broker> worker;
    rowq::Table<void> table = standard_table();
    std::optional<Publisher<>> publisher;
};

ROWQ_CASES(JobTypes, cases_of(ClaimStrategy::lease));

// Expects an Error with this code, whose message has these words.
void expect_refusal(ErrorCode code, std::string_view words, const std::function<void()>& call) {
    try {
        call();
        ADD_FAILURE() << "no error; expected: " << words;
    } catch (const Error& error) {
        EXPECT_EQ(error.code(), code) << error.what();
        EXPECT_NE(std::string_view(error.what()).find(words), std::string_view::npos)
            << error.what();
    }
}

TEST_P(JobTypes, a_push_needs_only_the_value) {
    publisher->push(Email{"ada"});
    publisher->push_many({Report{1}, Foreign{2}});
    publisher->push_many(std::vector{Email{"bob"}}, {.queue = "urgent", .priority = 1});
    Publisher<Email>(*worker, table, "own").push({"cy"});
    EXPECT_EQ(stored("kind"), "email report foreign email email ");
    EXPECT_EQ(stored("queue"), "default reports default urgent own ");
    EXPECT_EQ(stored("priority"), "3 0 0 1 3 ");
}

TEST_P(JobTypes, a_handler_gets_only_the_kind_of_its_parameter) {
    publisher->push_many({Foreign{1}, Email{"ada"}, Report{2}, Report{3}});
    publisher->push(Foreign{4}, {.queue = "reports"});
    std::string emails;
    int months = 0;
    worker->subscribe(table, [&](const Email& email) { emails += email.to; }).drain();
    const auto batch = [&](std::span<const Report> reports) {
        for (const auto& report : reports) months += report.month;
    };
    worker->subscribe(table, batch).drain();
    worker->run();
    EXPECT_EQ(emails, "ada");
    EXPECT_EQ(months, 5);
    EXPECT_EQ(stored("kind"), "foreign foreign ");
}

TEST_P(JobTypes, a_struct_without_a_kind_does_not_swallow_other_kinds) {
    publisher->push(Email{"ada"});
    Publisher<Undeclared>(*worker, table, "default").push({7});
    std::vector<int> seen;
    worker->subscribe(table, "default", [&](const Undeclared& job) { seen.push_back(job.number); })
        .drain();
    worker->run();
    EXPECT_EQ(seen, std::vector{7});
    EXPECT_EQ(stored("kind"), "email ");

    session().run("DELETE FROM typed");
    session().run("ALTER TABLE typed DROP COLUMN kind");
    Broker older(database().url(), options());
    Publisher<Undeclared>(older, table, "default").push({8});
    older.subscribe(table, "default", [&](const Undeclared& job) { seen.push_back(job.number); })
        .drain();
    older.run();
    EXPECT_EQ(seen, (std::vector{7, 8}));
}

TEST_P(JobTypes, the_options_of_a_type_apply_unless_its_subscription_sets_others) {
    const auto fail = [](const Email&) { throw std::runtime_error("down"); };
    publisher->push(Email{"waits"}, {.queue = "kinds"});
    publisher->push(Email{"dies"});
    worker->subscribe(table, "kinds", Kinds{fail, [](const Foreign&) {}});
    worker->subscribe(table, Kinds{fail}).max_attempts(1);
    worker->start();
    ASSERT_TRUE(eventually_settled(Outcome::Type::retry_after));
    ASSERT_TRUE(eventually_settled(Outcome::Type::dead_letter));
    for (const auto& event : recorder->all(BrokerEvent::Type::settled)) {
        EXPECT_EQ(event.outcome.value().delay() >= 30min, event.subscription == "kinds");
    }
}

TEST_P(JobTypes, mistakes_are_refused_with_their_fix) {
    constexpr auto invalid = ErrorCode::invalid_config;
    expect_refusal(invalid, "leave .kind out", [&] { publisher->push(Email{}, {.kind = "sms"}); });
    expect_refusal(invalid, "a key of its own", [&] {
        publisher->push_many({Email{}, Email{}}, {.unique_key = "k"});
    });
    expect_refusal(invalid, "set unique_key", [&] {
        publisher->push(Email{}, {.on_conflict = OnConflict::replace});
    });
    const std::vector<NewJob<AnyJob>> partly{{Email{}, {.unique_key = "k"}}, {Email{}}};
    expect_refusal(invalid, "push the others separately", [&] { publisher->push_many(partly); });
    const std::vector<NewJob<AnyJob>> mixed{
        {Email{}, {.unique_key = "k"}}, {Foreign{}, {.unique_key = "l"}}};
    expect_refusal(invalid, "push the others separately", [&] { publisher->push_many(mixed); });
    EXPECT_EQ(stored("kind"), "");

    const auto email = [](const Email&) {};
    expect_refusal(invalid, "once for each queue", [&] {
        worker->subscribe(table, Kinds{email, [](const Report&) {}});
    });
    worker->subscribe(table, email);
    expect_refusal(ErrorCode::already_subscribed, "rowq::Kinds{", [&] {
        worker->subscribe(table, [](const Foreign&) {});
    });
}

TEST_P(JobTypes, a_change_that_would_have_no_effect_throws) {
    Kinds kinds;
    const Kind kind = kinds.add([](const Email&) {});
    const Subscription subscription = worker->subscribe(table, kinds).workers(2);
    expect_refusal(ErrorCode::closed, "before subscribe()", [&] { kind.max_attempts(1); });
    expect_refusal(
        ErrorCode::closed, "before subscribe()", [&] { kinds.add([](const Foreign&) {}); });
    worker->start();
    expect_refusal(ErrorCode::closed, "before start()", [&] { subscription.workers(4); });
    worker.reset();
    expect_refusal(ErrorCode::closed, "before start()", [&] { subscription.timeout(1s); });
    expect_refusal(ErrorCode::closed, "destroyed", [&] { publisher->push(Email{}); });
}

TEST_P(JobTypes, a_copy_of_a_publisher_lasts_as_long_as_its_handler) {
    publisher->push(Email{"ada"});
    try {
        Broker local(database().url(), options());
        const Publisher original{local, table};
        local.subscribe(table, [original](const Email&, const Delivery& job) {
            const auto stop = job.stop_token();
            while (!stop.stop_requested()) std::this_thread::sleep_for(1ms);
            original.push(Foreign{});
            return ack();
        });
        local.start();
        ASSERT_TRUE(eventually_reported(BrokerEvent::Type::started));
        throw std::runtime_error("skips stop()");
    } catch (const std::runtime_error&) {
        EXPECT_EQ(stored("kind"), "foreign ");
    }
}

TEST_P(JobTypes, a_copy_of_a_receiver_goes_on_and_a_settled_delivery_throws) {
    const auto copy = [&] {
        const Receiver<Email> original(*worker, table);
        return Receiver<Email>(original);
    }();
    publisher->push_many({Foreign{}, Email{"ada"}});
    worker->start();
    auto received = copy.receive(1, soon);
    ASSERT_EQ(received.size(), 1U);
    auto& [email, delivery] = received.front();
    EXPECT_EQ(email.to, "ada");
    delivery.settle(ack());
    expect_refusal(
        ErrorCode::closed, "was settled", [&] { received.front().delivery.settle(ack()); });
    expect_refusal(ErrorCode::closed, "was settled", [&] {
        static_cast<void>(received.front().delivery.id());
    });
}

TEST_P(JobTypes, request_stop_ends_a_broker_that_was_started_in_the_background) {
    worker->subscribe(table, [](const Email&) {});
    worker->start();
    worker->request_stop();
    EXPECT_TRUE(eventually_reported(BrokerEvent::Type::stopped));

    Broker early(database().url(), options());
    early.request_stop();
    early.start();
    EXPECT_TRUE(eventually([&] { return early.health().state == Health::State::stopped; }));
}

TEST_P(JobTypes, events_signals_and_job_groups_commit_with_a_native_connection) {
    const WorkflowClient client(*worker, table);
    const Id job = publisher->push(Report{}).id;
    const auto own = database().connect();
    for (const char* end : {"ROLLBACK", "COMMIT"}) {
        own->run("BEGIN");
        with_native_handle(GetParam().server, *own, [&](auto handle) {
            EXPECT_TRUE(client.send_event(handle, "ready", "e"));
            EXPECT_FALSE(client.send_event(handle, "ready", "again"));
            client.send_signal(handle, job, "go", end);
            client.open_job_group(handle, "group");
            client.close_job_group(handle, "group");
        });
        own->run(end);
    }
    worker->subscribe(table, [](const Report&, const Delivery& delivery) {
        const Workflow flow(delivery);
        const auto event = flow.wait_for_event("ready");
        delivery.set_result(event.value() + flow.wait_for_signal("go").value());
    });
    worker->start();
    EXPECT_EQ(client.result(job, soon).get(), "eCOMMIT");
    EXPECT_TRUE(client.job_group("group").succeeded());
}

TEST_P(JobTypes, a_text_column_refuses_binary_payloads_on_every_database) {
    const auto refuses = [](const std::function<void()>& push) {
        expect_refusal(ErrorCode::publish, "binary_payload", push);
    };
    refuses([&] { Publisher<Bytes>(*worker, table, "q").push({std::byte{8}, std::byte{100}}); });
    refuses([&] {
        Publisher<std::string>(*worker, table, "q").push_many({"valid", "\x08\xc8\x01"});
    });
    refuses([&] { Publisher<std::string>(*worker, table, "q").push(std::string(1, '\0')); });
    EXPECT_EQ(stored("kind"), "");
}

TEST_P(JobTypes, a_binary_column_keeps_any_bytes_also_through_a_death_hook) {
    std::string all;
    for (int i = 0; i < 256; ++i) all += static_cast<char>(i);
    all += "\\x41";
    create_standard_table(*worker, {.name = "binary_jobs", .binary_payload = true});
    const auto binary = create_standard_table(*worker, {.name = "binary_jobs"}); // finds the column
    Publisher<Bytes>(*worker, binary, "q")
        .push(DefaultCodec<Bytes>{}.decode(all), {.kind = "dies"});
    Publisher<std::string>(*worker, binary, "q").push_many({all, "\\x41 ä"}, {.kind = "hook"});
    EXPECT_EQ(Admin(*worker, binary).list({.payload_bytes = 1'000}).jobs.at(0).payload, all);
    std::multiset<std::string> seen;
    Kinds kinds;
    kinds.add("dies", [](const Bytes&) { return dead_letter(); }).on_death("hook");
    kinds.add("hook", [&](const std::string& payload) { seen.insert(payload); });
    worker->subscribe(binary, "q", kinds).drain();
    worker->run();
    EXPECT_EQ(seen, (std::multiset<std::string>{all, all, "\\x41 ä"}));
}

TEST(JobTypesInTests, a_test_sees_what_was_pushed_and_runs_one_handler) {
    TestBroker broker{rowq::TestDatabase()}; // keeps the database
    const auto jobs = create_standard_table(broker);
    const Publisher publisher{broker, jobs};
    const Id waiting = publisher.push(Report{7}).id;
    const auto report = [publisher](const Report& job, const Delivery& delivery) {
        Workflow(delivery).step("mail", [&](Tx& tx) {
            publisher.push(tx, Email{std::to_string(job.month)}, {.delay = 1h});
        });
        if (job.month > 12) throw std::out_of_range("no such month");
    };
    EXPECT_EQ(broker.run_handler(jobs, report, Report{1}).outcome, ack());
    EXPECT_EQ(broker.run_handler(jobs, report, Report{13}).error, "no such month");

    publisher.push(Report{8}, {.unique_key = "taken"});
    expect_refusal(ErrorCode::invalid_config, "another key", [&] {
        broker.run_handler(jobs, report, Report{}, {.unique_key = "taken"});
    });
    std::vector<Delivery> kept;
    const auto keep = [&](const Foreign&, Delivery&& delivery) {
        kept.push_back(std::move(delivery));
    };
    EXPECT_THROW(broker.run_handler(jobs, keep, Foreign{}, {}, 1s), std::runtime_error);

    const auto emails = broker.queued<Email>(jobs);
    ASSERT_EQ(emails.size(), 2U);
    EXPECT_EQ(emails[0].job.to, "1");
    EXPECT_GT(emails[0].due_at, broker.now() + 59min);
    EXPECT_EQ(broker.queued<Report>(jobs).at(0).id, waiting);
}

TEST(JobTypesInTests, a_schedule_takes_a_value) {
    TestBroker broker{rowq::TestDatabase()};
    const auto jobs = create_standard_table(broker);
    broker.schedule(jobs, {.name = "hourly", .every = 1h}, Report{5});
    broker.subscribe(jobs, [](const Report&) {});
    broker.advance(3h);
    ASSERT_GE(broker.calls<Report>().size(), 3U);
    EXPECT_EQ(broker.calls<Report>().front().payload_as<Report>().month, 5);
    EXPECT_TRUE(broker.calls<Email>().empty());
}

TEST(JobTypesInTests, ids_and_outcomes_can_be_printed_and_ids_compared) {
    std::ostringstream out;
    out << Id(7) << ' ' << Id("a") << ' ' << ack() << ' ' << retry_after(1500ms) << ' '
        << PushOutcome::duplicate;
    EXPECT_EQ(out.str(), "7 a ack retry_after(1.5s) duplicate");
    EXPECT_EQ((std::unordered_set<Id>{7, "7", 7}).size(), 2U);
    EXPECT_LT(Id(9), Id(10));
    EXPECT_EQ(Id(UINT64_MAX), Id("18446744073709551615"));
    static_assert(!std::is_convertible_v<double, Id> && !std::is_convertible_v<std::nullptr_t, Id>);
    expect_refusal(
        ErrorCode::invalid_config, "to_string", [] { static_cast<void>(Id("a").integer()); });
}

TEST_P(JobTypes, cannot_share_a_kind_in_one_queue) {
    const auto expect_clash = [&](const auto& call) {
        expect_refusal(
            ErrorCode::invalid_config, "UrgentEmail both declare the kind \"email\"", call);
    };
    worker->subscribe(table, [](const Email&) {});
    expect_clash([&] { publisher->push(UrgentEmail{}); });
    expect_clash([&] { publisher->push_many({Email{}, UrgentEmail{}}); });
    expect_clash([&] { worker->schedule(table, {.name = "s", .every = 1h}, UrgentEmail{}); });
    EXPECT_EQ(session().number("SELECT count(*) FROM typed"), 0);

    publisher->push(Email{}, {.queue = "other"});
    expect_clash([&] { worker->subscribe(table, "other", Kinds{[](const UrgentEmail&) {}}); });
    publisher->push(UrgentEmail{}, {.queue = "urgent"});
}

TEST_P(JobTypes, have_handles_that_outlast_the_workers) {
    const Id id = publisher->push(Report{}).id;
    worker->subscribe(table, [](const Report&, const Delivery& job) { job.set_result("sums"); })
        .drain();
    worker->start();
    ASSERT_TRUE(eventually_reported(BrokerEvent::Type::stopped)) << "the drain stops the workers";

    EXPECT_EQ(WorkflowClient(*worker, table).result(id).value, "sums");
    publisher->push(Report{}, {.unique_key = "june"});
    EXPECT_EQ(Admin(*worker, table).list().jobs.size(), 1U);
    expect_refusal(ErrorCode::closed, "make a new one", [&] { worker->start(); });
}

TEST_P(JobTypes, take_any_unit_of_time_and_views_of_text) {
    const std::string_view name = "name";
    const auto now = std::chrono::system_clock::now();
    publisher->push(Email{}, {.queue = name, .due_at = now + 1h, .unique_key = name});
    publisher->push(Email{}, {.delay = 3'600.5s, .keep_result = 1ns, .expires = 1.5h});
    const Admin admin(*worker, table);
    EXPECT_EQ(admin.list({{.state = JobState::scheduled}}).jobs.size(), 2U);

    admin.add_schedule({.name = name, .every = 1.5min, .queue = name, .headers = R"({"n": 1})"});
    const Schedule stored = admin.show_schedule("name").value().schedule;
    EXPECT_EQ(stored.every, 90s);
    EXPECT_EQ(stored.headers, R"({"n":1})");
    EXPECT_EQ(WorkflowClient(*worker, table).result(2, 0.5ms).state, ResultState::pending);
}

TEST_P(JobTypes, refuse_a_span_above_100_years) {
    constexpr auto longest = std::chrono::seconds::max();
    for (const PushOptions& options : std::initializer_list<PushOptions>{
             {.delay = longest},
             {.delay = std::numeric_limits<double>::quiet_NaN() * 1s},
             {.due_at = std::chrono::sys_seconds::max()},
             {.unique_key = "k", .unique_window = longest},
             {.keep_result = longest},
             {.expires = longest}})
        expect_refusal(
            ErrorCode::invalid_config, "100 years", [&] { publisher->push(Email{}, options); });
    expect_refusal(ErrorCode::invalid_config, "100 years", [&] {
        Admin(*worker, table)
            .add_schedule({.name = "s", .every = 1h, .queue = "q", .expires = longest});
    });
    expect_refusal(ErrorCode::invalid_config, "100 years", [&] {
        WorkflowClient(*worker, table).send_event("e", "", longest);
    });
    EXPECT_EQ(session().number("SELECT count(*) FROM typed"), 0);
}

}} // namespace rowq::test::job_types
