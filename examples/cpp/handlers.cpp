// Timeouts, snoozing and middleware.
#include "support/example_db.hpp"

#include <rowq/rowq.hpp>

#include <atomic>
#include <thread>

using namespace std::chrono_literals;

// begin: middleware
class LogCalls final : public rowq::Middleware {
public:
    void handle(rowq::Invocation& call, const Next& next) override {
        const auto id = rowq::to_string(call.jobs[0].id);
        std::cout << "job " + id + " starts\n";
        next(); // the handler's exception, if any, passes through here
        std::cout << "job " + id + " has returned\n";
    }
};
// end: middleware

bool export_next_page() { // never reaches the last page
    std::this_thread::sleep_for(5ms);
    return true;
}

int main() {
    std::atomic<int> calls = 0;
    const auto call_api = [&] { return ++calls > 3; }; // is rate limited three times

    // begin: middleware
    rowq::Broker broker{
        "sqlite:example.db", rowq::BrokerOptions{}.middleware(std::make_shared<LogCalls>())};
    // end: middleware
    const auto jobs = rowq::create_standard_table(broker);

    // begin: timeout
    const auto export_all = [](const std::string&, const rowq::Delivery& delivery) {
        while (export_next_page()) {
            if (delivery.abort_token().stop_requested()) return; // gives up
        }
    };
    broker.subscribe(jobs, "exports", export_all).timeout(200ms).max_attempts(1).drain();
    // end: timeout

    const auto sync = [&](const std::string&) {
        return call_api() ? rowq::ack() : rowq::snooze(10ms);
    };
    broker.subscribe(jobs, "syncs", sync).max_attempts(1).poll_interval(20ms).drain();

    rowq::Publisher<std::string>{broker, jobs, "exports"}.push("orders");
    rowq::Publisher<std::string>{broker, jobs, "syncs"}.push("contacts");
    broker.run();

    support::expect(calls == 4, "snoozing used no attempt");
    const auto errors = support::sql("SELECT errors FROM rowq_jobs WHERE failed_at IS NOT NULL");
    support::expect(
        errors.find("timed out after 200 ms") != std::string::npos,
        "the export is dead, and its row says why");
}
