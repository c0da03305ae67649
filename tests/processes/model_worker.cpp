// model_worker URL STRATEGY SEED NUMBER LOG: a worker of the model-based test; see tests/model.
//
// Runs until its input ends. Appends lines of the form "TIME NUMBER EVENT JOB_ID DETAILS" to LOG.
#include "model/scenario.hpp"
#include "support/job_table.hpp"
#include "support/scale.hpp"

#include <rowq/json.hpp>
#include <rowq/receiver.hpp>
#include <rowq/rowq.hpp>
#include <rowq/workflow.hpp>

#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <iostream>
#include <list>
#include <span>
#include <thread>

namespace rowq::test::model { namespace {

using namespace std::chrono_literals;

class Log final : public Observer {
public:
    Log(std::string worker, const char* path)
        : worker_(std::move(worker)), file_(::open(path, O_WRONLY | O_APPEND | O_CLOEXEC)) {}

    [[nodiscard]] bool is_of_first_worker() const { return worker_ == "1"; }

    // One write per line, so that a kill cannot cut it and other workers cannot split it.
    void add(std::string_view event, const Id& id, std::string_view details) const {
        auto line =
            fmt::format("{} {} {} {} {} ", now(), worker_, event, rowq::to_string(id), details);
        std::ranges::replace(line, '\n', ' ');
        line.back() = '\n';
        if (::write(file_, line.data(), line.size()) < 0) std::abort();
    }

    void on(const BrokerEvent& event) noexcept override {
        using enum BrokerEvent::Type;
        constexpr std::array wanted{settled, released, lost,    cancelled, error,
                                    warning, paused,   resumed, failed,    expired};
        if (std::ranges::count(wanted, event.type) == 0) return;
        std::string_view details = event.error != nullptr ? event.error->what() : event.text;
        if (event.type == settled) details = rowq::to_string(event.outcome->type());
        add(rowq::to_string(event.type), event.job_id != nullptr ? *event.job_id : Id(0), details);
    }

private:
    std::string worker_;
    int file_;
};

class Worker {
public:
    Worker(const char* url, const Scenario& scenario, std::shared_ptr<Log> log)
        : scenario_(scenario),
          log_(std::move(log)),
          broker_(
              url, BrokerOptions().observer(log_).lease(scenario.has_faults ? short_lease : 60s)) {
        if (scenario.order == Order::all_queues) {
            configure(subscribe(all_queues));
        } else {
            for (const auto& queue : queues) configure(subscribe(queue));
        }
    }

    void run_until_input_ends() {
        broker_.start();
        std::vector<std::jthread> threads;
        for (auto& receiver : receivers_) {
            for (std::size_t i = 0; i < scenario_.workers; ++i)
                threads.emplace_back([&] { pull(receiver); });
        }
        std::cout << "ready" << std::endl;
        std::cin.get();
        broker_.stop();
    }

private:
    template <class Queue>
    Subscription subscribe(const Queue& queue) {
        auto table = standard_table(scenario_.table());
        if (scenario_.serializable) table = table.isolation(Isolation::serializable);
        switch (scenario_.driver) {
        case Driver::handler: {
            const auto handler = [this](const std::string& job, const Delivery& delivery) {
                const auto outcome = run({&job, 1}, {&delivery, 1}).front();
                if (outcome == retry_after(short_delay)) throw std::runtime_error("failed");
                return outcome;
            };
            if (!scenario_.routes_kinds) return broker_.subscribe(table, queue, handler);
            Kinds kinds;
            kinds.add("old", handler);
            if (!log_->is_of_first_worker()) kinds.add("new", handler);
            return broker_.subscribe(table, queue, kinds);
        }
        case Driver::transaction:
            return broker_.subscribe(
                table, queue, [this](const std::string& job, const Delivery& delivery, Tx& tx) {
                    const auto outcome = run({&job, 1}, {&delivery, 1}).front();
                    tx.run("INSERT INTO ledger VALUES (" + std::to_string(std::stoi(job)) + ")");
                    return outcome;
                });
        case Driver::batch:
            return broker_
                .subscribe(
                    table, queue,
                    [this](
                        std::span<const std::string> jobs, std::span<const Delivery> deliveries) {
                        return run(jobs, deliveries);
                    })
                .batch(4);
        case Driver::receiver: break;
        }
        return receivers_.emplace_back(broker_, table, queue).options().max_in_flight(4);
    }

    void configure(Subscription subscription) const {
        subscription.max_attempts(max_attempts)
            .backoff(short_delay, short_delay)
            .poll_interval(100ms);
        if (scenario_.shares_workers)
            subscription.workers(WorkerPool{"shared", scenario_.workers});
        else if (scenario_.driver != Driver::receiver)
            subscription.workers(scenario_.workers);
        if (scenario_.order == Order::keys)
            subscription.order(detail::key_ordering(scenario_.fifo_order));
        if (scenario_.fair) subscription.fair();
        if (scenario_.waits_for_batches) subscription.batch_wait(15ms);
    }

    void pull(Receiver<std::string>& receiver) {
        while (!receiver.closed()) {
            for (auto& [job, delivery] : receiver.receive(1, 1s))
                delivery.settle_async(run({&job, 1}, {&delivery, 1}).front());
        }
    }

    // A payload is the job's number, a space, and one letter for each attempt that does not ack.
    // It ends with " @ID" if the job awaits another.
    std::vector<Outcome> run(
        std::span<const std::string> jobs, std::span<const Delivery> deliveries) {
        const auto call = ++calls_;
        Random random(scenario_.seed * 1'000 + call);
        for (std::size_t i = 0; i < jobs.size(); ++i)
            log_->add(
                "start", deliveries[i].id(),
                fmt::format("{} {} {}", std::stoi(jobs[i]), deliveries[i].attempt(), call));
        std::this_thread::sleep_for(1ms * random.below(random.percent(15) ? 80 : 8)); // the work
        std::vector<Outcome> outcomes;
        for (std::size_t i = 0; i < jobs.size(); ++i) {
            const auto at = jobs[i].find(' ') + static_cast<std::size_t>(deliveries[i].attempt());
            const auto outcome =
                random.percent(5) || waits(jobs[i], deliveries[i])
                    ? snooze(
                          short_delay, scenario_.pauses_keys ? PauseScope::key : PauseScope::none)
                    : outcome_of(at < jobs[i].size() ? jobs[i][at] : 'a');
            outcomes.push_back(outcome);
            log_->add(
                "end", deliveries[i].id(),
                outcome.delay() >= 1h ? "park" : rowq::to_string(outcome.type()));
        }
        return outcomes;
    }

    // After an error, the job merely snoozes.
    [[nodiscard]] bool waits(const std::string& job, const Delivery& delivery) const try {
        if (scenario_.has_workflows && scenario_.driver != Driver::batch && std::stoi(job) % 4 == 0)
            Workflow(delivery).sleep("nap", short_delay);
        if (const auto mark = job.find('@'); mark != std::string::npos)
            static_cast<void>(Workflow(delivery).wait_for_jobs({job.substr(mark + 1)}));
        return false;
    } catch (...) {
        return true;
    }

    static Outcome outcome_of(char letter) {
        switch (letter) {
        case 'r': return retry();
        case 'b': return retry_after(short_delay);
        case 'p': return retry_after(1h); // parked, until the test retries it
        case 'x': return dead_letter();
        case 'd': return drop();
        default: return ack();
        }
    }

    static constexpr auto short_delay = 20ms;

    const Scenario& scenario_;
    std::shared_ptr<Log> log_;
    std::atomic<std::uint64_t> calls_ = 0;
    Broker broker_;
    std::list<Receiver<std::string>> receivers_;
};

}} // namespace rowq::test::model

int main(int argc, char** argv) try {
    using namespace rowq::test::model;
    if (argc != 6) return 2;
    const Scenario scenario(rowq::test::strategy_named(argv[2]), std::stoull(argv[3]));
    Worker(argv[1], scenario, std::make_shared<Log>(argv[4], argv[5])).run_until_input_ends();
} catch (const std::exception& error) {
    std::cout << error.what() << std::endl;
    return 1;
}
