// A relay is a batch handler. It has no thread, timer or table of its own.
#include "mapping.hpp"

#include <rowq/admin.hpp>
#include <rowq/relay.hpp>

#include <fmt/format.h>

#include <deque>
#include <mutex>
#include <utility>

namespace rowq::relay {

namespace {

using namespace std::chrono_literals;
using Payloads = std::span<const std::optional<std::string>>;

// Publishes the jobs of one batch in rounds. A round has the next message of every key, so no message
// can be stored ahead of an earlier one of its key, whatever the message broker refuses or repeats.
class Batch {
public:
    Batch(const Mapping& mapping, Payloads payloads, std::span<const Delivery> jobs)
        : mapping_(mapping),
          payloads_(payloads),
          jobs_(jobs),
          successors_(jobs.size()),
          outcomes_(jobs.size(), snooze(0s)) {
        std::map<std::string, std::size_t> last_of_key;
        for (std::size_t i = 0; i < jobs.size(); ++i) {
            const auto key =
                mapping.order() == Ordering::none ? std::nullopt : mapping.key_of(jobs[i]);
            const auto previous =
                key ? std::exchange(last_of_key.emplace(*key, i).first->second, i) : i;
            if (previous == i)
                ready_.push_back(i);
            else
                successors_[previous] = i;
        }
    }

    // Throws if the message broker is unavailable.
    void publish_to(Sink& sink) {
        while (!ready_.empty() && !timed_out_) bisect(sink, std::exchange(ready_, {}));
    }

    // A job without an answer goes back to its queue, and uses no attempt.
    [[nodiscard]] const std::vector<Outcome>& outcomes() const noexcept { return outcomes_; }

private:
    using Indexes = std::vector<std::size_t>;

    void bisect(Sink& sink, const Indexes& round) {
        const auto suspects = publish_round(sink, round);
        if (suspects.empty()) return;
        const auto middle = suspects.begin() + std::ssize(suspects) / 2;
        bisect(sink, {suspects.begin(), middle});
        bisect(sink, {middle, suspects.end()});
    }

    // Returns the jobs of which any may have caused a Rejection.
    Indexes publish_round(Sink& sink, const Indexes& round) {
        Indexes sent;
        std::vector<Message> messages;
        for (const auto i : round) try {
                if (jobs_[i].stop_token().stop_requested()) continue;
                messages.push_back(mapping_.message_of(jobs_[i], payloads_[i]));
                sent.push_back(i);
            } catch (const Rejection& invalid) {
                record(i, {Receipt::Status::rejected, invalid.what()});
            }
        if (sent.empty()) return {};

        std::vector<Receipt> receipts(sent.size());
        sink.connect();
        try {
            sink.publish(messages, receipts);
        } catch (const Rejection& rejection) {
            if (sent.size() > 1) return record_answers(sent, receipts);
            receipts.front() = {Receipt::Status::rejected, rejection.what()};
        } catch (...) {
            record_answers(sent, receipts);
            throw;
        }
        for (std::size_t n = 0; n < sent.size(); ++n) record(sent[n], receipts[n]);
        return {};
    }

    // Returns the jobs that have no answer.
    Indexes record_answers(const Indexes& sent, std::span<const Receipt> receipts) {
        Indexes unanswered;
        for (std::size_t n = 0; n < sent.size(); ++n) {
            if (receipts[n].status == Receipt::Status::missing)
                unanswered.push_back(sent[n]);
            else
                record(sent[n], receipts[n]);
        }
        return unanswered;
    }

    void record(std::size_t i, const Receipt& receipt) {
        switch (receipt.status) {
        case Receipt::Status::confirmed:
            outcomes_[i] = ack();
            if (const auto next = successors_[i]) ready_.push_back(*next);
            return;
        case Receipt::Status::missing:
            outcomes_[i] = snooze(3s);
            timed_out_ = true;
            break;
        case Receipt::Status::failed: outcomes_[i] = retry(); break;
        case Receipt::Status::rejected: outcomes_[i] = dead_letter(); break;
        }
        jobs_[i].set_error(
            receipt.reason.empty() ? "the message was not confirmed" : receipt.reason);
    }

    const Mapping& mapping_;
    Payloads payloads_;
    std::span<const Delivery> jobs_;
    std::vector<std::optional<std::size_t>> successors_; // the next job with the same key
    std::vector<Outcome> outcomes_;
    Indexes ready_;          // jobs whose predecessors are confirmed
    bool timed_out_ = false; // ends the batch, so that its acks wait for one timeout at most
};

// Lends each worker a sink, and turns a failure of any into a failed readiness check. Thread safe.
class SinkPool {
public:
    explicit SinkPool(SinkFactory factory) : factory_(std::move(factory)) {}

    void use(const std::function<void(Sink&)>& action) {
        std::unique_ptr<Sink> sink;
        std::optional<std::string> failure;
        try {
            sink = take();
            if (!sink) throw std::runtime_error("the SinkFactory has returned null");
            action(*sink);
        } catch (const std::exception& error) {
            failure = error.what();
        }
        const std::lock_guard lock(mutex_);
        if (failure) failure_ = std::move(failure);
        if (sink) idle_.push_back({std::move(sink), Clock::now()});
    }

    // Also fails once after a failed publish, so that the relay backs off even if connecting works.
    void check_readiness() {
        throw_failure();
        use([](Sink& sink) { sink.connect(); });
        throw_failure();
    }

private:
    using Clock = std::chrono::steady_clock;
    struct Idle {
        std::unique_ptr<Sink> sink;
        Clock::time_point since;
    };

    // Takes the sink that was used last. Spare ones are closed before they miss their heartbeats.
    std::unique_ptr<Sink> take() {
        std::unique_ptr<Sink> spare, sink;
        std::unique_lock lock(mutex_);
        if (idle_.size() > 1 && Clock::now() - idle_.front().since > 10s) {
            spare = std::move(idle_.front().sink);
            idle_.pop_front();
        }
        if (!idle_.empty()) {
            sink = std::move(idle_.back().sink);
            idle_.pop_back();
        }
        lock.unlock();
        return sink ? std::move(sink) : factory_();
    }

    void throw_failure() {
        const std::lock_guard lock(mutex_);
        if (const auto failure = std::exchange(failure_, {}))
            throw Error(ErrorCode::connect, *failure);
    }

    const SinkFactory factory_;
    std::mutex mutex_; // guards what follows
    std::deque<Idle> idle_;
    std::optional<std::string> failure_; // not reported yet
};

} // namespace

Subscription subscribe(
    Broker& broker, const AnyTable& table, SinkFactory sinks, const Options& options) {
    if (!sinks)
        throw Error(ErrorCode::invalid_config, "a relay needs a sink, such as relay::nats()");
    const auto mapping = std::make_shared<const Mapping>(table, options);
    if (!table.keeps_done_jobs() && Admin(broker, table).info().reuses_ids)
        throw Error(
            ErrorCode::schema,
            fmt::format(
                "SQLite reuses the ids of {}, so a new event could be discarded as a duplicate: "
                "declare the id as INTEGER PRIMARY KEY AUTOINCREMENT",
                table.name()));

    const auto pool = std::make_shared<SinkPool>(std::move(sinks));
    const auto publish = [mapping, pool](Payloads payloads, std::span<const Delivery> jobs) {
        Batch batch(*mapping, payloads, jobs);
        pool->use([&](Sink& sink) { batch.publish_to(sink); });
        return batch.outcomes();
    };
    auto subscription = options.all_queues
                            ? broker.subscribe(mapping->table(), all_queues, publish)
                            : broker.subscribe(mapping->table(), options.queue, publish);
    return subscription.readiness_check([pool] { pool->check_readiness(); })
        .order(mapping->order())
        .workers(4)
        .batch(2'500)
        .batch_bytes(2U << 20U)
        .max_attempts(unlimited_attempts)
        .backoff(1s, 1min);
}

} // namespace rowq::relay
