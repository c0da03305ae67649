// rowq's C++ library as a user would call it, on the standard table. What is not set here has its default.
#include "programs/program.hpp"

#include <rowq/limit.hpp>
#include <rowq/rowq.hpp>
#include <rowq/workflow.hpp>

#include <mutex>
#include <set>
#include <vector>

namespace rowq::bench { namespace {

using namespace std::chrono_literals;

StandardTableOptions table_options(const Settings& settings) {
    const auto claim = settings.text("claim"), feature = settings.text("feature");
    StandardTableOptions options;
    if (claim == "row_lock") options.claim = ClaimStrategy::row_lock;
    if (claim == "advisory") options.claim = ClaimStrategy::advisory;
    if (feature == "order") options.order = Ordering::key;
    options.key_index = feature == "fairness";
    options.done_jobs = feature == "done_jobs";
    return options;
}

std::string queue_name(long number) { return fmt::format("q{}", number); }

// With the setting `apart`, each queue has its own kind of job, and its own workers.
std::string kind_of(const Settings& settings, long queue) {
    return settings.number("apart") == 0 ? "work" : fmt::format("work {}", queue);
}

// A run in which rowq has reported an error measures nothing.
struct EndAtError : Observer {
    void on(const BrokerEvent& event) noexcept override {
        if (event.type != BrokerEvent::Type::error) return;
        fmt::print(stderr, "{}\n", event.error->what());
        std::_Exit(1);
    }
};

void work(const Settings& settings) {
    const auto table = standard_table(table_options(settings));
    const auto feature = settings.text("feature");
    const auto handler = [&, mean_ms = settings.number("handler_ms"),
                          steps = settings.number("steps")](
                             std::string_view payload, const Delivery& job) {
        if (feature == "retries" && job.id().integer() % 100 == 0 && job.attempt() == 1)
            throw std::runtime_error("the mail server is unavailable");
        for (int step = 0; step < steps; ++step)
            Workflow(job).step(fmt::format("step {}", step), [] { return std::string(100, 'x'); });
        const auto key = job.partition_key().value_or("");
        if (key == "trouble: hangs") std::this_thread::sleep_for(24h);
        handle(payload, mean_ms, !key.starts_with("trouble"));
        if (feature == "results") job.set_result(std::string(100, 'x'));
    };

    Broker broker(settings.url, BrokerOptions().observer(std::make_shared<EndAtError>()));
    const WorkerPool pool{"all", static_cast<std::size_t>(settings.number("workers"))};
    const int queues = settings.number("queues", 1);
    for (int queue = 0; queue < queues; ++queue) {
        Kinds kinds;
        if (feature == "no_delivery") // so it can take no steps
            kinds.add(
                kind_of(settings, queue), [](std::string_view payload) { handle(payload, 0); });
        else
            kinds.add(kind_of(settings, queue), handler);
        const auto subscription = broker.subscribe(table, queue_name(queue), kinds);
        queues > 1 && settings.number("apart") == 0 ? subscription.workers(pool)
                                                    : subscription.workers(pool.workers);
        if (feature == "fairness") subscription.fair();
    }
    if (feature == "limit") broker.limit(table, {.queue = queue_name(0), .concurrency = 100});
    broker.start();
    note_ready();
    for (;;) ::pause();
}

// Thread safe.
class Producer {
public:
    explicit Producer(const Settings& settings)
        : settings_(settings),
          feature_(settings.text("feature")),
          queues_(settings.number("queues", 1)),
          keys_(settings.number("keys", 1'000)),
          key_(settings.text("key")),
          padding_(padding(settings.number("bytes"))),
          broker_(settings.url),
          publisher_(broker_, standard_table(table_options(settings)), queue_name(0)) {}

    void push_one() { publisher_.push(new_payload(padding_), next_options()); }

    // The jobs share their options.
    void push_many(int count) {
        publisher_.push_many(
            std::vector(static_cast<std::size_t>(count), new_payload(padding_)), next_options());
    }

private:
    PushOptions next_options() {
        const long number = pushes_++;
        PushOptions options{
            .queue = queue_name(number % queues_), .kind = kind_of(settings_, number % queues_)};
        if (feature_ == "order" || feature_ == "fairness")
            options.partition_key = key_.empty() ? fmt::format("key {}", number % keys_) : key_;
        if (feature_ == "unique") options.unique_key = fmt::format("key {}", number);
        if (feature_ == "results") options.keep_result = 1h;
        return options;
    }

    const Settings& settings_;
    const std::string feature_;
    const int queues_, keys_;
    const std::string key_, padding_;
    std::atomic<long> pushes_ = 0;
    Broker broker_;
    const Publisher<std::string> publisher_;
};

void fill(const Settings& settings) {
    const int batch = std::min(5'000, 10'000'000 / settings.number("bytes", 1));
    Producer producer(settings);
    for (int left = settings.number("jobs"); left > 0; left -= batch)
        producer.push_many(std::min(left, batch));
}

// The times of the pushes. Each second has the same number of them, so that all runs get the same
// load. Thread safe.
class Arrivals {
public:
    using Time = std::chrono::time_point<std::chrono::steady_clock, Seconds>;

    explicit Arrivals(int per_second) : per_second_(per_second) {}

    Time next() {
        const std::lock_guard lock(mutex_);
        if (times_.empty()) {
            for (int job = 0; job < per_second_; ++job)
                times_.insert(second_ + Seconds(std::uniform_real_distribution()(random_)));
            second_ += 1s;
        }
        return times_.extract(times_.begin()).value();
    }

private:
    const int per_second_;
    std::mutex mutex_; // guards what follows
    std::mt19937 random_{std::random_device{}()};
    Time second_ = std::chrono::steady_clock::now();
    std::multiset<Time> times_;
};

// Several callers keep up the rate while a commit is slow.
void arrive(const Settings& settings) {
    constexpr int callers = 10; // as many as the peers have connections
    Producer producer(settings);
    Arrivals arrivals(settings.number("rate"));
    const auto call = [&] {
        for (;; producer.push_one()) std::this_thread::sleep_until(arrivals.next());
    };
    std::vector<std::jthread> threads; // an exception in one ends the process
    for (int caller = 0; caller < callers; ++caller) threads.emplace_back(call);
}

void push(const Settings& settings) {
    Producer producer(settings);
    for (const int batch = settings.number("batch");; count_jobs(batch))
        batch == 1 ? producer.push_one() : producer.push_many(batch);
}

void init(const Settings& settings) {
    Broker broker(settings.url);
    create_standard_table(broker, table_options(settings));
}

void act(const Settings& settings) {
    const std::map<std::string, void (*)(const Settings&)> actions{
        {"init", init}, {"work", work}, {"fill", fill}, {"arrive", arrive}, {"push", push}};
    actions.at(settings.action)(settings);
}

}} // namespace rowq::bench

int main(int argc, char** argv) { return rowq::bench::run(argc, argv, rowq::bench::act); }
