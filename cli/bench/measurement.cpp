#include "bench/measurement.hpp"

#include "bench/interrupt.hpp"
#include "bench/payloads.hpp"
#include "bench/tally.hpp"

#include <rowq/publisher.hpp>

#include <algorithm>
#include <condition_variable>
#include <memory>
#include <mutex>
#include <span>
#include <stdexcept>
#include <thread>
#include <utility>
#include <vector>

namespace rowq::cli::bench {

namespace {

using SteadyClock = std::chrono::steady_clock;

// Latency has a queue of its own, because part of the backlog may remain.
constexpr std::string_view backlog_queue = "backlog";
constexpr std::string_view latency_queue = "latency";

constexpr std::size_t max_step_bytes = 256 << 20;
constexpr std::size_t max_batch_bytes = 1 << 20;
constexpr std::size_t max_batch_jobs = 500;

// How soon the main thread notices a signal, an error or the end of a step.
constexpr std::chrono::milliseconds check_interval{10};

void simulate_work(std::chrono::milliseconds time, const Delivery& delivery) {
    std::mutex mutex;
    std::unique_lock lock(mutex);
    std::condition_variable_any().wait_for(lock, delivery.stop_token(), time, [] { return false; });
}

} // namespace

// A running broker that consumes one queue.
struct Measurement::Workers {
    Workers(const Measurement& of, std::string_view queue)
        : broker(of.table_.url(), BrokerOptions(of.options_).observer(tally)) {
        const auto time = of.settings_.handler_time;
        const auto instant = [this, timed = queue == latency_queue](const std::string& payload) {
            if (timed) tally->add_latency(age_of(payload, SteadyClock::now()));
        };
        const auto slow = [instant, time](const std::string& payload, const Delivery& delivery) {
            instant(payload);
            simulate_work(time, delivery);
            return ack();
        };
        // A handler with a Delivery can take steps, for which row locks cost it another read.
        const auto subscription = time.count() == 0
                                      ? broker.subscribe(of.table_.table(), queue, instant)
                                      : broker.subscribe(of.table_.table(), queue, slow);
        subscription.workers(of.settings_.workers);
        broker.start();
    }

    std::shared_ptr<Tally> tally = std::make_shared<Tally>();
    Broker broker; // last, so that its handlers return before the tally is destroyed
};

Measurement::Measurement(
    const BenchTable& table, std::string claim, const Settings& settings, BrokerOptions options,
    Progress& progress)
    : table_(table),
      settings_(settings),
      options_(std::move(options)),
      progress_(progress),
      result_{.claim = std::move(claim)} {
    settings_.jobs = jobs_within(settings.jobs, settings.payload_size, max_step_bytes);
    options_.use_control_tables(false).clock(database_clock).grace(std::chrono::seconds(1));
}

Result Measurement::run() {
    check_strategy();
    if (result_.skipped) return result_;
    push_backlog();
    drain_backlog();
    measure_latency();
    return result_;
}

// The table and the options are valid, so only the topology can make the configuration invalid.
void Measurement::check_strategy() try {
    throw_if_interrupted();
    const Workers workers(*this, backlog_queue);
} catch (const Error& error) {
    if (error.code() != ErrorCode::invalid_config) throw;
    result_.skipped = error.text();
}

void Measurement::push_backlog() {
    progress_.begin(result_.claim + ": pushing a backlog");
    Broker broker(table_.url(), options_);
    Publisher<std::string> publisher(broker, table_.table(), backlog_queue);
    const std::vector batch(
        jobs_within(max_batch_jobs, settings_.payload_size, max_batch_bytes),
        random_payload(settings_.payload_size));
    Publisher<std::string>(broker, table_.table(), "warm-up").push(""); // opens the connection
    const auto start = SteadyClock::now();
    std::size_t pushed = 0;
    do {
        throw_if_interrupted();
        const auto count = std::min(batch.size(), settings_.jobs - pushed);
        pushed += publisher.push_many(std::span(batch).first(count)).ids.size();
        progress_.count(pushed);
    } while (pushed < settings_.jobs && SteadyClock::now() - start < settings_.duration);
    result_.push = {pushed, per_second(pushed, SteadyClock::now() - start)};
}

void Measurement::drain_backlog() {
    progress_.begin(result_.claim + ": measuring throughput");
    Workers workers(*this, backlog_queue);
    const auto end = SteadyClock::now() + settings_.duration;
    wait_for(workers, 1);
    auto finished = workers.tally->finished();
    while (finished.jobs < result_.push.jobs && SteadyClock::now() < end) {
        progress_.count(finished.jobs);
        std::this_thread::sleep_for(check_interval);
        throw_if_interrupted();
        finished = workers.tally->finished();
    }
    result_.throughput = {finished.jobs, per_second(finished.jobs, finished.elapsed)};
    for (const auto& warning : workers.tally->take_warnings())
        progress_.note("warning: " + warning);
}

void Measurement::measure_latency() {
    progress_.begin(result_.claim + ": measuring latency");
    Workers workers(*this, latency_queue);
    Publisher<std::string> publisher(workers.broker, table_.table(), latency_queue);
    auto payload = random_payload(settings_.payload_size);

    // These jobs open the connections and prepare the statements, so their latency is discarded.
    write_push_time(payload, SteadyClock::now());
    publisher.push_many(std::vector(settings_.workers, payload));
    wait_for(workers, settings_.workers);
    static_cast<void>(workers.tally->take_latencies());

    const auto interval = std::chrono::duration_cast<SteadyClock::duration>(
        push_interval(result_.throughput.per_second));
    const auto start = SteadyClock::now();
    auto next = start;
    std::size_t pushed = 0;
    while (pushed < settings_.jobs && next - start < settings_.duration) {
        throw_if_interrupted();
        progress_.count(workers.tally->finished().jobs - settings_.workers);
        const auto now = SteadyClock::now();
        if (now < next) {
            std::this_thread::sleep_until(std::min(next, now + check_interval));
            continue;
        }
        write_push_time(payload, SteadyClock::now());
        publisher.push(payload);
        ++pushed;
        next = std::max(next + interval, SteadyClock::now()); // no burst after a slow push
    }
    wait_for(workers, settings_.workers + pushed);
    auto latencies = workers.tally->take_latencies();
    result_.load = {latencies.size(), per_second(pushed, next - start)};
    result_.p50 = percentile(latencies, 50);
    result_.p99 = percentile(latencies, 99);
}

void Measurement::wait_for(Workers& workers, std::size_t jobs) {
    const auto deadline = SteadyClock::now() + settings_.duration + std::chrono::seconds(30);
    while (workers.tally->finished().jobs < jobs) {
        if (SteadyClock::now() > deadline)
            throw std::runtime_error(
                "jobs do not finish: check whether the database is overloaded or the table is locked");
        std::this_thread::sleep_for(check_interval);
        throw_if_interrupted();
    }
}

} // namespace rowq::cli::bench
