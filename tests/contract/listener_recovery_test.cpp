// LISTEN resumes after a period in which notifications were not delivered.
#include "support/matrix.hpp"

#include <atomic>

namespace rowq::test { namespace {

using namespace std::chrono_literals;

struct ListenSuppressor final : PostgresDialect {
    std::string statement(std::string text) const override {
        return active && text.starts_with("LISTEN") ? "UN" + text : text;
    }
    std::atomic<bool> active{true};
};

using ListenerRecovery = QueueTest;
ROWQ_CASES(ListenerRecovery, cases_where([](const Case& c) {
               return c.server == Server::postgres && c.strategy == ClaimStrategy::lease;
           }));

TEST_P(ListenerRecovery, listens_again_after_missed_probes) {
    const auto suppressor = std::make_shared<ListenSuppressor>();
    Broker worker(database().url(), options().dialect(suppressor));
    worker.subscribe(jobs(), "q", [](const std::string&) {}).poll_interval(1h);
    // The shortest poll interval sets the probe timeout.
    create_table(database(), "other");
    worker.subscribe(describe(strategy(), {}, "other"), "q", [](const std::string&) {})
        .poll_interval(1s);
    worker.start();
    ASSERT_TRUE(eventually([&] { return recorder->has_said(Event::Type::warning, "polling"); }));
    suppressor->active = false;
    for (std::size_t job = 1; job <= 3; ++job) {
        add({.id = static_cast<long long>(job)});
        session().run("NOTIFY jobs, 'q'");
        ASSERT_TRUE(eventually_settled(Outcome::Type::ack, job));
    }
}

}} // namespace rowq::test
