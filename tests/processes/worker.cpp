// Worker process for fault tests. Consumes a queue and logs its activity to a history file.
//
//   worker NAME=VALUE..
//     url= history=                required: connection URL and path of the history file
//     claim=                       required: claim strategy (row_lock, lease or advisory)
//     table=jobs queue=q           what to consume
//     other_queue=                 a second subscription, with the same handler and attempt limit
//     workers=1 poll_ms=20 lease_ms=30000 grace_ms=30000 pool=0
//     max_attempts= dead_letter=   attempt limit and dead-letter destination
//     batch=0                      batch size; 0 uses a single-job handler
//     sleep_us=0                   duration of each handler
//     long_every=0 long_s=0        jobs whose ids are multiples of the first number take this much longer
//     until=PATH                   handlers wait until PATH or PATH.<job id> exists
//     heed_stop=1                  a stop request also ends that wait
//     abort_on=ID,..               these jobs kill the process
//     abort_after_us=0             how long they run before that
//     fail_on=ID                   this job's handler throws
//     drain=1                      exit when the queue is empty
//     keep_done_ms=                keep done jobs, and delete them after this time
//     clock=host                   time source: host or database
//     skew_s=0 jump_s=0            offset of the host clock before and after SIGUSR1
//     isolation=                   the table's isolation level, as an enumerator name
//     fifo=                        keep order in one queue (one), in every queue (all), or per
//                                  partition key (key, or strictly: strict_key)
//     backoff_ms=                  the delay of every retry
//     fair=1                       partition keys take turns
//     mixed=1                      some jobs take 300 ms longer; some are retried, delayed or
//                                  dead-lettered
//     careless=1                   deliberate bug: renew leases without checking the token
//     ledger=1                     write job id, pid and attempt to the table `ledger` in the
//                                  job's transaction
//     used_pids=PID,..             exit at once if this process has one of these ids
//
// Prints "opened" once the subscription has started. Exits with 0 after a graceful stop.
#include "support/history.hpp"
#include "support/job_table.hpp"

#include <rowq/broker.hpp>
#include <rowq/tx.hpp>

#include <sys/syscall.h>
#include <unistd.h>

#include <atomic>
#include <chrono>
#include <csignal>
#include <ctime>
#include <iostream>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <stdexcept>
#include <string>
#include <thread>
#include <utility>

namespace rowq::test { namespace {

using namespace std::chrono_literals;

std::atomic<long> skew{0}; // offset of the host clock, in seconds
std::atomic<long> jump{0};

class Arguments {
public:
    explicit Arguments(std::span<char*> words) {
        for (const std::string word : words) {
            const auto equals = word.find('=');
            if (equals == std::string::npos) throw std::runtime_error("NAME=VALUE, not " + word);
            values_[word.substr(0, equals)] = word.substr(equals + 1);
        }
    }
    [[nodiscard]] std::string text(
        const std::string& name, const std::string& otherwise = "") const {
        const auto found = values_.find(name);
        return found == values_.end() ? otherwise : found->second;
    }
    [[nodiscard]] int number(const std::string& name, int otherwise) const {
        return std::stoi(text(name, std::to_string(otherwise)));
    }

private:
    std::map<std::string, std::string> values_;
};

class Writer final : public Observer {
public:
    explicit Writer(HistoryWriter& history) : history_(history) {}

    void on(const BrokerEvent& event) noexcept override {
        const auto tell = [&](std::string_view what, std::string_view rest = "") {
            const std::string row = event.job_id != nullptr ? to_string(*event.job_id) : "-";
            history_.line(what, row, event.attempt, rest);
        };
        switch (event.type) {
        case BrokerEvent::Type::opened: std::cout << "opened" << std::endl; break;
        case BrokerEvent::Type::settled: tell("settled", name(event)); break;
        case BrokerEvent::Type::released: tell("released"); break;
        case BrokerEvent::Type::lost: tell("lost"); break;
        case BrokerEvent::Type::error:
            tell("error", event.error->what());
            if (event.error->outcome_unknown()) tell("unknown");
            break;
        default: break;
        }
    }

private:
    static std::string_view name(const BrokerEvent& event) {
        return rowq::to_string(event.outcome->type());
    }
    HistoryWriter& history_;
};

class Handler {
public:
    Handler(const Arguments& arguments, HistoryWriter& history)
        : sleep_(arguments.number("sleep_us", 0)),
          long_every_(arguments.number("long_every", 0)),
          long_(arguments.number("long_s", 0)),
          abort_after_(arguments.number("abort_after_us", 0)),
          until_(arguments.text("until")),
          abort_on_("," + arguments.text("abort_on") + ","),
          fail_on_(arguments.text("fail_on")),
          heed_stop_(arguments.number("heed_stop", 0) == 1),
          mixed_(arguments.number("mixed", 0) == 1),
          history_(&history) {}

    Outcome operator()(const std::string&, const Delivery& delivery) const {
        const std::string id = to_string(delivery.id());
        history_->line("start", id, delivery.attempt());
        if (abort_on_.find("," + id + ",") != std::string::npos) {
            std::this_thread::sleep_for(abort_after_);
            std::raise(SIGKILL);
        }
        if (sleep_ > 0us) std::this_thread::sleep_for(sleep_);
        if (long_every_ > 0 && delivery.id().integer() % long_every_ == 0)
            std::this_thread::sleep_for(long_);
        if (mixed_ && delivery.id().integer() % 20 == 3) std::this_thread::sleep_for(300ms);
        while (!until_.empty() && access(until_.c_str(), F_OK) != 0 &&
               access((until_ + "." + id).c_str(), F_OK) != 0 &&
               !(heed_stop_ && delivery.stop_token().stop_requested()))
            std::this_thread::sleep_for(5ms);
        history_->line("end", id, delivery.attempt());
        if (id == fail_on_) throw std::runtime_error("asked to fail");
        return mixed_ ? some_outcome(delivery) : ack();
    }

private:
    static Outcome some_outcome(const Delivery& delivery) {
        switch ((delivery.id().integer() + 7 * delivery.attempt()) % 40) {
        case 0:
        case 1:
        case 2:
        case 3: return retry();
        case 4:
        case 5:
        case 6:
        case 7: return retry_after(50ms);
        case 8: return dead_letter();
        default: return ack();
        }
    }

    std::chrono::microseconds sleep_;
    int long_every_;
    std::chrono::seconds long_;
    std::chrono::microseconds abort_after_;
    std::string until_;
    std::string abort_on_; // job ids, each enclosed in commas
    std::string fail_on_;
    bool heed_stop_;
    bool mixed_;
    HistoryWriter* history_;
};

void write_into_ledger(Tx& tx, const Delivery& delivery, bool numbered) {
    tx.run(
        numbered ? "INSERT INTO ledger(job, worker, attempt) VALUES ($1, $2, $3)"
                 : "INSERT INTO ledger(job, worker, attempt) VALUES (?, ?, ?)",
        delivery.id().integer(), getpid(), delivery.attempt());
}

// Returns nullopt for an empty or unknown name.
std::optional<Isolation> level_named(const std::string& name) {
    for (const auto level :
         {Isolation::read_uncommitted, Isolation::read_committed, Isolation::repeatable_read,
          Isolation::serializable}) {
        if (to_string(level) == name) return level;
    }
    return std::nullopt;
}

void serve(const Arguments& arguments) {
    const std::string used_pids = "," + arguments.text("used_pids") + ",";
    if (used_pids.find("," + std::to_string(getpid()) + ",") != std::string::npos) return;
    HistoryWriter history(arguments.text("history"));
    BrokerOptions options;
    options.observer(std::make_shared<Writer>(history))
        .grace(std::chrono::milliseconds(arguments.number("grace_ms", 30'000)))
        .lease(std::chrono::milliseconds(arguments.number("lease_ms", 30'000)))
        .pool_size(static_cast<std::size_t>(arguments.number("pool", 0)));
    if (arguments.text("clock") == "database") options.clock(database_clock);
    skew = arguments.number("skew_s", 0);
    jump = arguments.number("jump_s", 0);
    std::signal(SIGUSR1, [](int) { skew = jump.load(); });
    Broker broker(arguments.text("url"), options);
    const ClaimStrategy strategy = strategy_named(arguments.text("claim"));
    const std::string fifo = arguments.text("fifo");
    const bool fair = arguments.number("fair", 0) == 1;
    const int keep_done = arguments.number("keep_done_ms", 0);
    const auto table = describe(
        strategy,
        {.processed_at = keep_done > 0,
         .partition_key = fifo.ends_with("key") || fair,
         .fifo = fifo == "one" || fifo == "all",
         .isolation = level_named(arguments.text("isolation"))},
        arguments.text("table", "jobs"));
    const Handler handler(arguments, history);
    const auto subscribe = [&](auto handle) {
        return fifo == "all"
                   ? broker.subscribe(table, all_queues, std::move(handle))
                   : broker.subscribe(table, arguments.text("queue", "q"), std::move(handle));
    };
    const bool numbered = arguments.text("url").starts_with("postgres");
    const int batch = arguments.number("batch", 0);
    const auto one_by_one = [&](std::span<const std::string> payloads,
                                std::span<const Delivery> deliveries) {
        for (std::size_t i = 0; i < payloads.size(); ++i) {
            if (!deliveries[i].lost()) handler(payloads[i], deliveries[i]);
        }
        return ack();
    };
    auto subscription =
        arguments.number("ledger", 0) == 1
            ? subscribe([&](const std::string& payload, const Delivery& delivery, Tx& tx) {
                  const Outcome outcome = handler(payload, delivery);
                  write_into_ledger(tx, delivery, numbered);
                  return outcome;
              })
        : batch > 0 ? subscribe(one_by_one).batch(static_cast<std::size_t>(batch))
                    : subscribe(handler);
    subscription.workers(static_cast<std::size_t>(arguments.number("workers", 1)))
        .poll_interval(std::chrono::milliseconds(arguments.number("poll_ms", 20)))
        .drain(arguments.number("drain", 0) == 1);
    if (fifo == "key") subscription.order(Ordering::key_relaxed);
    if (fifo == "strict_key") subscription.order(Ordering::key);
    if (const std::chrono::milliseconds delay(arguments.number("backoff_ms", 0)); delay > 0ms)
        subscription.backoff(delay, delay);
    if (fair) subscription.fair();
    if (keep_done > 0) subscription.keep_done(std::chrono::milliseconds(keep_done));
    if (arguments.number("careless", 0) == 1)
        subscription.sql({.renew = "UPDATE jobs SET locked_until = {expiry} WHERE id = {id}"});
    if (const int cap = arguments.number("max_attempts", 0); cap > 0)
        subscription.max_attempts(cap).dead_letter(arguments.text("dead_letter"));
    if (const auto other = arguments.text("other_queue"); !other.empty())
        broker.subscribe(table, other, handler)
            .workers(static_cast<std::size_t>(arguments.number("workers", 1)))
            .poll_interval(std::chrono::milliseconds(arguments.number("poll_ms", 20)))
            .drain(arguments.number("drain", 0) == 1)
            .max_attempts(arguments.number("max_attempts", 1))
            .dead_letter(arguments.text("dead_letter"));
    try {
        broker.run();
    } catch (const Error& error) {
        if (error.code() == ErrorCode::invalid_config)
            history.line("refused", "-", 0, error.what());
        throw;
    }
}

}} // namespace rowq::test

// Overrides the C library's function for the whole process to simulate clock skew.
extern "C" int clock_gettime(clockid_t clock, timespec* now) noexcept {
    const auto result = static_cast<int>(syscall(SYS_clock_gettime, clock, now));
    if (clock == CLOCK_REALTIME) now->tv_sec += rowq::test::skew;
    return result;
}

int main(int argc, char** argv) try {
    const std::span<char*> words(argv, static_cast<std::size_t>(argc));
    rowq::test::serve(rowq::test::Arguments(words.subspan(1)));
} catch (const std::exception& error) {
    std::cerr << "worker: " << error.what() << std::endl;
    return 1;
}
