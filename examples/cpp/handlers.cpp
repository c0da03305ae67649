// Timeouts, snoozing and middleware.
#include "support/example_db.hpp"

#include <rowq/rowq.hpp>

#include <atomic>
#include <thread>

using namespace std::chrono_literals;

constexpr auto jobs = rowq::table("jobs")
                          .id("id", rowq::generated)
                          .due_at("retry_after")
                          .attempt("attempt", rowq::generated)
                          .failed_at("failed_at")
                          .last_error("last_error")
                          .payload("payload");

class LogCalls final : public rowq::Middleware {
public:
    void handle(rowq::HandleCall& call, const Next& next) override {
        std::cout << "job " << rowq::to_string(call.jobs[0].id) << " starts\n";
        next(); // the handler's exception, if any, passes through here
        std::cout << "  outcome: " << rowq::to_string(call.jobs[0].outcome->kind()) << '\n';
    }
};

int main() {
    support::sql("CREATE TABLE jobs (id INTEGER PRIMARY KEY, retry_after TEXT NOT NULL,"
                 " attempt INTEGER NOT NULL DEFAULT 1, failed_at TEXT, last_error TEXT,"
                 " payload TEXT NOT NULL)");

    std::atomic<int> rate_limited = 3;
    rowq::Broker broker{
        support::url, rowq::BrokerOptions{}.middleware(std::make_shared<LogCalls>())};
    broker
        .subscribe(
            jobs,
            [&](const std::string& payload, const rowq::Delivery& delivery) {
                if (payload == "call the API")
                    return rate_limited-- > 0 ? rowq::snooze(10ms) : rowq::ack();
                while (!delivery.stop_token().stop_requested()) std::this_thread::sleep_for(5ms);
                return rowq::retry(); // after a timeout, this fails the attempt
            })
        .timeout(200ms)
        .max_attempts(1)
        .poll_interval(20ms)
        .drain();

    rowq::Publisher<std::string>{broker, jobs}.push_many({"call the API", "never ends"});
    broker.run();

    support::expect(support::sql("SELECT count(*) FROM jobs") == "1", "snoozing used no attempt");
    support::expect(
        support::sql("SELECT last_error FROM jobs").starts_with("timed out after 200 ms"),
        "the other job is dead, and its row says why");
}
