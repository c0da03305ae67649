// Exits while a static broker runs a job, and uses rowq after main() has ended.
//
//   ROWQ_DB=URL [ROWQ_BEFORE_MAIN=1] static_broker return|exit|exit-in-handler
//
// The broker is created and started in main(), or with ROWQ_BEFORE_MAIN by a static initialiser. Each
// job that is acked inserts its payload into the table `ledger`. Errors go to standard output.
#include <rowq/admin.hpp>
#include <rowq/broker.hpp>
#include <rowq/publisher.hpp>
#include <rowq/standard_table.hpp>
#include <rowq/workflow.hpp>
#if ROWQ_WITH_METRICS
#include <rowq/metrics.hpp>
#endif
#if ROWQ_WITH_RELAY
#include <rowq/relay.hpp>
#endif

#include <atomic>
#include <chrono>
#include <cstdio>
#include <cstdlib>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <thread>

namespace {

using namespace std::chrono_literals;

template <class Condition>
void wait_until(Condition condition) {
    while (!condition()) std::this_thread::sleep_for(5ms); // the test limits the time
}

struct PrintErrors final : rowq::Observer {
    void on(const rowq::BrokerEvent& event) noexcept override {
        using Type = rowq::BrokerEvent::Type;
        if (event.type == Type::error || event.type == Type::failed)
            std::printf("error: %s\n", std::string(event.text).c_str());
    }
};

#if ROWQ_WITH_RELAY
struct ConfirmingSink final : rowq::relay::Sink {
    void connect() override {}
    void publish(
        std::span<const rowq::relay::Message>, std::span<rowq::relay::Receipt> receipts) override {
        for (auto& receipt : receipts) receipt.status = rowq::relay::Receipt::Status::confirmed;
    }
};
#endif

std::atomic<bool> is_waiting = false;

rowq::Outcome handle(const std::string& job, const rowq::Delivery& delivery, rowq::Tx& tx) {
    if (job == "exit") std::exit(0);
    if (job == "at exit") {
        is_waiting = true;
        wait_until([&] { return delivery.stop_token().stop_requested(); });
    }
    tx.run("INSERT INTO ledger VALUES ('" + job + "')");
    return rowq::ack();
}

class Application {
public:
    Application() {
        broker_.subscribe(jobs_, "work", handle).workers(3);
#if ROWQ_WITH_METRICS
        exporter_.watch(broker_, jobs_, {.refresh = 1s});
#endif
#if ROWQ_WITH_RELAY
        rowq::relay::subscribe(
            broker_, jobs_, [] { return std::make_unique<ConfirmingSink>(); },
            {.queue = "outbox", .topic = "events"});
#endif
        broker_.start();
    }

    void push(const std::string& job) { work_.push(job); }

    void use_everything(const std::string& job) {
        const rowq::WorkflowClient client(broker_, jobs_);
        const auto run = [&](rowq::Publisher<std::string>& queue) {
            if (client.result(queue.push(job, {.keep_result = 1h}).id, 1min).state !=
                rowq::ResultState::done)
                std::printf("error: the job \"%s\" is not done\n", job.c_str());
        };
        run(work_);
#if ROWQ_WITH_RELAY
        run(outbox_);
#endif
        static_cast<void>(admin_.stats());
#if ROWQ_WITH_METRICS
        static_cast<void>(exporter_.text());
#endif
    }

private:
#if ROWQ_WITH_METRICS
    std::shared_ptr<rowq::Metrics> observer_ =
        std::make_shared<rowq::Metrics>(std::make_shared<PrintErrors>());
#else
    std::shared_ptr<PrintErrors> observer_ = std::make_shared<PrintErrors>();
#endif
    rowq::Broker broker_{std::getenv("ROWQ_DB"), rowq::BrokerOptions().observer(observer_)};
    rowq::Table<void> jobs_ = rowq::create_standard_table(broker_);
    rowq::Publisher<std::string> work_{broker_, jobs_, "work"};
    rowq::Publisher<std::string> outbox_{broker_, jobs_, "outbox"};
    rowq::Admin admin_{broker_, jobs_};
#if ROWQ_WITH_METRICS
    rowq::MetricsExporter exporter_{observer_, broker_};
#endif
};

// Constructed before any object of the library, and so destroyed after all of them.
std::optional<Application> application;

struct AroundMain {
    AroundMain() {
        if (std::getenv("ROWQ_BEFORE_MAIN") != nullptr) application.emplace();
    }
    ~AroundMain() { application->use_everything("after main"); }
} around_main;

} // namespace

int main(int, char** argv) {
    const std::string_view how = argv[1];
    if (!application) application.emplace();
    application->use_everything("in main");
    if (how == "exit-in-handler") {
        application->push("exit");
        wait_until([] { return false; });
    }
    application->push("at exit");
    wait_until([] { return is_waiting.load(); });
    if (how == "exit") std::exit(0);
}
