// A relay is a batch handler. It has no thread, timer or table of its own.
#include "failing_topics.hpp"
#include "mapping.hpp"

#include <rowq/admin.hpp>
#include <rowq/relay.hpp>

#include <fmt/format.h>

#include <algorithm>
#include <atomic>
#include <deque>
#include <iterator>
#include <mutex>
#include <random>
#include <set>
#include <utility>

namespace rowq::relay {

namespace {

using namespace std::chrono_literals;
using Clock = std::chrono::steady_clock;
using Payloads = std::span<const std::optional<std::string>>;

// Publishes the jobs of one batch in rounds. A round has the next message of every key, so no message
// can be stored ahead of an earlier one of its key, whatever the message broker refuses or repeats.
class Batch {
public:
    Batch(
        const Mapping& mapping, FailingTopics& failing, Payloads payloads,
        std::span<const Delivery> jobs)
        : mapping_(mapping),
          failing_(failing),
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

    // Throws if the message broker is unavailable. Topics that have failed before go last and apart,
    // because a refusal can end the connection, and with it the confirms of other messages.
    void publish_to(Sink& sink) {
        Round doubtful;
        while (!timed_out_ && !(ready_.empty() && doubtful.jobs.empty()))
            publish(sink, ready_.empty() ? std::exchange(doubtful, {}) : next_round(doubtful));
    }

    // A job without an answer goes back to its queue, and uses no attempt.
    [[nodiscard]] const std::vector<Outcome>& outcomes() const noexcept { return outcomes_; }

    [[nodiscard]] bool has_confirms() const { return std::ranges::count(outcomes_, ack()) > 0; }
    [[nodiscard]] bool has_failing_topics() const noexcept { return !delays_.empty(); }

private:
    using Indexes = std::vector<std::size_t>;
    using Status = Receipt::Status;

    // Each DestinationError may cost a new connection, and each job may have a topic of its own.
    // Finding one topic among the 2,500 of a default batch takes 13.
    static constexpr int max_refusals = 32;

    struct Round {
        void add(std::size_t job, Message message) {
            jobs.push_back(job);
            messages.push_back(std::move(message));
        }
        // Removes and returns the messages whose position satisfies `is_taken`.
        Round take_if(const std::function<bool(std::size_t)>& is_taken) {
            Round taken, kept;
            for (std::size_t n = 0; n < jobs.size(); ++n) {
                auto& part = is_taken(n) ? taken : kept;
                part.add(jobs[n], std::move(messages[n]));
            }
            *this = std::move(kept);
            return taken;
        }

        Indexes jobs;
        std::vector<Message> messages; // one for each job
    };

    // Takes the ready jobs. Those of failing topics are added to `doubtful` instead.
    Round next_round(Round& doubtful) {
        Round round;
        for (const auto i : std::exchange(ready_, {})) try {
                auto message = mapping_.message_of(jobs_[i], payloads_[i]);
                auto& part = failing_.contains(message.topic) ? doubtful : round;
                part.add(i, std::move(message));
            } catch (const Rejection& invalid) {
                reject(i, invalid.what());
            }
        return round;
    }

    void publish(Sink& sink, Round round) {
        round.take_if([&](auto n) { return jobs_[round.jobs[n]].stop_token().stop_requested(); });
        if (round.jobs.empty()) return;
        if (refusals_ >= max_refusals) return postpone(round);
        std::vector<Receipt> receipts(round.jobs.size());
        sink.connect();
        try {
            sink.publish(round.messages, receipts);
        } catch (const Rejection& rejection) {
            if (round.jobs.size() == 1) return reject(round.jobs.front(), rejection.what());
            take_answered(round, receipts);
            publish(sink, round.take_if([&](auto n) { return n < round.jobs.size() / 2; }));
            return publish(sink, std::move(round));
        } catch (const DestinationError& error) {
            take_answered(round, receipts);
            ++refusals_;
            return find_failing_topic(sink, std::move(round), error.what());
        } catch (...) {
            take_answered(round, receipts);
            throw;
        }
        for (std::size_t n = 0; n < receipts.size(); ++n) record(round, n, receipts[n]);
    }

    // Halves the topics of the round until only one can have caused a DestinationError.
    void find_failing_topic(Sink& sink, Round round, const std::string& reason) {
        std::set<std::string> topics;
        for (const auto& message : round.messages) topics.insert(message.topic);
        if (topics.size() <= 1) {
            for (std::size_t n = 0; n < round.jobs.size(); ++n)
                record(round, n, {Status::failed, reason});
            return;
        }
        const auto& middle = *std::next(topics.begin(), std::ssize(topics) / 2);
        auto half = round.take_if([&](auto n) { return round.messages[n].topic < middle; });
        // In random order, so that max_refusals does not always leave out the same topics.
        if (random_() % 2 == 0) std::swap(half, round);
        publish(sink, std::move(half));
        publish(sink, std::move(round));
    }

    // Gives jobs back untried. Their topics keep failing if they have done so before.
    void postpone(const Round& round) {
        for (std::size_t n = 0; n < round.jobs.size(); ++n)
            outcomes_[round.jobs[n]] =
                snooze(failing_.extend(round.messages[n].topic, Clock::now()));
    }

    // Records the answers that have arrived, and leaves the other messages in the round.
    void take_answered(Round& round, std::span<const Receipt> receipts) {
        round.take_if([&](auto n) {
            if (receipts[n].status == Status::missing) return false;
            record(round, n, receipts[n]);
            return true;
        });
    }

    void record(const Round& round, std::size_t n, const Receipt& receipt) {
        const auto i = round.jobs[n];
        const auto& topic = round.messages[n].topic;
        if (receipt.status == Status::confirmed) {
            outcomes_[i] = ack();
            if (!delays_.contains(topic)) failing_.remove(topic);
            if (const auto next = successors_[i]) ready_.push_back(*next);
            return;
        }
        const auto reason =
            receipt.reason.empty() ? "the message was not confirmed" : receipt.reason;
        if (receipt.status == Status::rejected) return reject(i, reason);
        if (receipt.status == Status::missing) timed_out_ = true;
        if (!delays_.contains(topic)) {
            delays_[topic] = failing_.add(topic, reason, Clock::now());
            jobs_[i].set_error(about_topic(topic, reason)); // one line in the log for each topic
        }
        outcomes_[i] = snooze(delays_[topic]);
    }

    void reject(std::size_t i, const std::string& reason) {
        outcomes_[i] = dead_letter();
        jobs_[i].set_error(reason);
    }

    const Mapping& mapping_;
    FailingTopics& failing_;
    Payloads payloads_;
    std::span<const Delivery> jobs_;
    std::vector<std::optional<std::size_t>> successors_; // the next job with the same key
    std::vector<Outcome> outcomes_;
    std::map<std::string, std::chrono::milliseconds>
        delays_;    // of the topics that failed in this batch
    Indexes ready_; // jobs whose predecessors are confirmed
    int refusals_ = 0;
    std::minstd_rand random_{static_cast<std::uint32_t>(Clock::now().time_since_epoch().count())};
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
    void check_readiness(const std::function<void(Sink&)>& check) {
        throw_failure();
        use([&](Sink& sink) {
            sink.connect();
            check(sink);
        });
        throw_failure();
    }

private:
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

// Returns why the sink finds no destination, or nothing. Throws Error if the topic is invalid.
std::string look_up(Sink& sink, const TopicPattern& topic) try {
    sink.check_topic(topic);
    return {};
} catch (const DestinationError& error) {
    return error.what();
} catch (const Rejection& invalid) {
    throw Error(
        ErrorCode::invalid_config, fmt::format("change the relay's topic: {}", invalid.what()));
}

std::string name_of(const TopicPattern& topic) {
    return topic.is_fixed() ? topic.prefix : topic.prefix + "{..}";
}

// The state that the workers of one subscription share. Thread safe.
class Relay {
public:
    Relay(const AnyTable& table, SinkFactory sinks, const Options& options)
        : mapping_(table, options), topic_(mapping_.topic_pattern()), sinks_(std::move(sinks)) {}

    [[nodiscard]] const Mapping& mapping() const noexcept { return mapping_; }
    [[nodiscard]] std::string destination_error() { return failing_.describe(Clock::now()); }

    std::vector<Outcome> publish(Payloads payloads, std::span<const Delivery> jobs) {
        Batch batch(mapping_, failing_, payloads, jobs);
        sinks_.use([&](Sink& sink) { batch.publish_to(sink); });
        if (batch.has_confirms()) {
            end_search();
        } else if (topic_.is_fixed() && batch.has_failing_topics()) {
            // No other job would fare better, so claims would only rewrite the backlog's rows.
            no_claims_until_ = Clock::now() + 2s;
        }
        return batch.outcomes();
    }

    void check_readiness() {
        if (Clock::now() < no_claims_until_.load()) {
            if (const auto error = destination_error(); !error.empty())
                throw Error(ErrorCode::connect, error);
        }
        sinks_.check_readiness([this](Sink& sink) { search_destination(sink); });
    }

private:
    // Reports a missing destination before the first job arrives. That does not stop claims, because a
    // message broker may route to one that the sink cannot see, such as a stream of another account.
    void search_destination(Sink& sink) {
        if (!is_searching_) return;
        const auto problem = look_up(sink, topic_);
        if (problem.empty())
            end_search();
        else if (is_searching_)
            failing_.add(name_of(topic_), problem, Clock::now());
    }

    void end_search() {
        if (is_searching_.exchange(false)) failing_.remove(name_of(topic_));
    }

    const Mapping mapping_;
    const TopicPattern topic_;
    SinkPool sinks_;
    FailingTopics failing_;
    std::atomic<bool> is_searching_ = true;
    std::atomic<Clock::time_point> no_claims_until_{};
};

// Empty unless the column holds text or an integer.
std::string column_text(const JobDetails& row, const std::string& column) {
    for (const auto& [name, value] : row.columns) {
        if (name != column) continue;
        if (const auto* text = std::get_if<std::string>(&value)) return *text;
        if (const auto* number = std::get_if<std::int64_t>(&value)) return std::to_string(*number);
    }
    return {};
}

void check_topics_of_jobs(
    Sink& sink, const Admin& admin, const Mapping& mapping, const JobQuery& query,
    FailingTopics& failing) {
    std::set<std::string> seen;
    for (const auto& job : admin.list(query).jobs) {
        const auto row = job.id ? admin.show(*job.id) : std::nullopt;
        if (!row) continue;
        std::string topic;
        try {
            topic = mapping.topic_of([&](const auto& column) { return column_text(*row, column); });
            if (!seen.insert(topic).second) continue;
            sink.connect();
            sink.check_topic({topic, topic});
        } catch (const DestinationError& error) {
            failing.add(topic, error.what(), {});
        } catch (const Rejection&) {
            continue; // a fault of this job, and not of the relay's settings
        }
    }
}

} // namespace

void check_destinations(
    Broker& broker, const AnyTable& table, const SinkFactory& sinks, const Options& options) {
    const auto sink = sinks ? sinks() : nullptr;
    if (!sink)
        throw Error(ErrorCode::invalid_config, "a relay needs a sink, such as relay::nats()");
    const Mapping mapping(table, options);
    const auto topic = mapping.topic_pattern();
    sink->connect();
    FailingTopics failing;
    if (const auto problem = look_up(*sink, topic); !problem.empty()) {
        failing.add(name_of(topic), problem, {});
    } else if (!topic.is_fixed()) {
        const Admin admin(broker, table);
        JobQuery query{.limit = 100, .progress = [](std::int64_t) { return false; }}; // a sample
        if (!options.all_queues && table.has(Role::queue)) query.filter.queue = options.queue;
        for (const auto state : {JobState::due, JobState::scheduled}) {
            query.filter.state = state;
            check_topics_of_jobs(*sink, admin, mapping, query, failing);
        }
    }
    if (const auto error = failing.describe({}); !error.empty())
        throw Error(ErrorCode::connect, "cannot relay to " + error);
}

Subscription subscribe(
    Broker& broker, const AnyTable& table, SinkFactory sinks, const Options& options) {
    if (!sinks)
        throw Error(ErrorCode::invalid_config, "a relay needs a sink, such as relay::nats()");
    const auto relay = std::make_shared<Relay>(table, std::move(sinks), options);
    if (!table.keeps_done_jobs() && Admin(broker, table).info().reuses_ids)
        throw Error(
            ErrorCode::schema,
            fmt::format(
                "SQLite reuses the ids of {}, so a new event could be discarded as a duplicate: "
                "declare the id as INTEGER PRIMARY KEY AUTOINCREMENT",
                table.name()));

    const auto publish = [relay](Payloads payloads, std::span<const Delivery> jobs) {
        return relay->publish(payloads, jobs);
    };
    const auto& mapping = relay->mapping();
    auto subscription = options.all_queues
                            ? broker.subscribe(mapping.table(), all_queues, publish)
                            : broker.subscribe(mapping.table(), options.queue, publish);
    return subscription.readiness_check([relay] { relay->check_readiness(); })
        .destination_error([relay] { return relay->destination_error(); })
        .order(mapping.order())
        .workers(4)
        .batch(2'500)
        .batch_bytes(2U << 20U)
        .max_attempts(unlimited_attempts)
        .backoff(1s, 1min);
}

} // namespace rowq::relay
