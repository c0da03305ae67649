// Table locks and server stalls hit two brokers that use a random combination of options. Every job
// must succeed exactly once, and the brokers must still stop.
#include "support/matrix.hpp"
#include "support/relay_to.hpp"

#include <rowq/tx.hpp>

#include <fmt/format.h>

#include <atomic>
#include <map>
#include <mutex>
#include <optional>
#include <random>
#include <set>
#include <span>
#include <thread>

namespace rowq::test { namespace {

using namespace std::chrono_literals;

// Records the runs of all jobs, each named by its payload, such as "8 of account 3". Thread safe.
class RunLog {
public:
    // Every seventh job fails on its first run.
    [[nodiscard]] Outcome run(const std::string& job, std::chrono::milliseconds length) {
        std::unique_lock lock(mutex_);
        EXPECT_TRUE(running_.insert(job).second) << "job " << job << " runs twice at once";
        lock.unlock();
        std::this_thread::sleep_for(length);
        lock.lock();
        running_.erase(job);
        if (std::stoi(job) % 7 == 0 && failed_.insert(job).second) return retry();
        EXPECT_TRUE(succeeded_.insert(job).second) << "job " << job << " succeeded twice";
        return ack();
    }
    [[nodiscard]] long long succeeded() const {
        const std::lock_guard lock(mutex_);
        return static_cast<long long>(succeeded_.size());
    }

private:
    mutable std::mutex mutex_;
    std::set<std::string> running_;
    std::set<std::string> failed_;
    std::set<std::string> succeeded_;
};

class StallTorture : public QueueTest {
protected:
    // The seed determines the options and the faults.
    void run_round(unsigned seed) {
        random_.seed(seed);
        const Choice choice = choose();
        SCOPED_TRACE(fmt::format(
            "seed {}: order {}, handler {}, {} workers", seed, static_cast<int>(choice.order),
            static_cast<int>(choice.handler), choice.workers));
        session().run("DELETE FROM jobs");
        std::optional<RelayTo> relay;
        if (!sqlite()) relay.emplace(database());
        const std::string url = relay ? relay->url() : database().url();
        RunLog log;
        Broker first(url, options()), second(url, options());
        for (Broker* broker : {&first, &second}) start(*broker, choice, log);
        long long total = 0;
        for (int fault = 0; fault < 2; ++fault) {
            for (int i = 0; i < jobs_per_fault; ++i) {
                ++total;
                const std::string account = std::to_string(below(20));
                add(
                    {.id = total,
                     .payload = fmt::format("{} of account {}", total, account),
                     .account = account});
            }
            ASSERT_TRUE(eventually([&] { return log.succeeded() > total - jobs_per_fault / 2; }))
                << recorder->troubles();
            if (relay && below(3) == 0)
                stall_server(*relay);
            else
                hold_table_lock();
        }
        ASSERT_TRUE(eventually([&] { return count("processed_at IS NULL") == 0; }))
            << recorder->troubles();
        EXPECT_EQ(log.succeeded(), total);
    }

private:
    static constexpr int jobs_per_fault = 50;

    enum class Order { none, partition_key, ordered_by_key, fifo };
    enum class HandlerKind { plain, transactional, batch, owning };
    struct Choice {
        Order order;
        HandlerKind handler;
        std::size_t workers;
        std::chrono::milliseconds job_length;
        std::chrono::milliseconds poll_interval;
        bool keeps_done;
        bool capped;
        bool settles_each;
    };

    [[nodiscard]] unsigned below(unsigned limit) {
        return static_cast<unsigned>(random_() % limit);
    }

    [[nodiscard]] Choice choose() {
        return {
            .order = static_cast<Order>(below(advisory() ? 2 : 4)),
            .handler = static_cast<HandlerKind>(below(4)),
            .workers = 1 + below(6),
            .job_length = 10ms * below(4),
            .poll_interval = below(2) == 0 ? often : 1s,
            .keeps_done = below(2) == 0,
            .capped = below(2) == 0,
            .settles_each = below(4) == 0};
    }

    // A job that has no order is a group of its own.
    [[nodiscard]] static std::string fifo_group(Order order, const std::string& job) {
        if (order == Order::fifo) return "q";
        return order == Order::ordered_by_key ? job.substr(job.find("account")) : job;
    }

    void start(Broker& broker, const Choice& choice, RunLog& log) {
        auto subscription = subscribe(broker, choice, log);
        subscription.workers(choice.workers)
            .poll_interval(choice.poll_interval)
            .sync_settle(choice.settles_each);
        if (choice.order == Order::ordered_by_key) subscription.order(Ordering::key_relaxed);
        if (choice.capped) subscription.max_attempts(3).dead_letter("failed");
        broker.start();
    }

    [[nodiscard]] Subscription subscribe(Broker& broker, const Choice& choice, RunLog& log) {
        const auto table = jobs(
            {.processed_at = choice.keeps_done,
             .partition_key =
                 choice.order == Order::partition_key || choice.order == Order::ordered_by_key,
             .fifo = choice.order == Order::fifo});
        const auto work = [&log, length = choice.job_length](const std::string& job) {
            return log.run(job, length);
        };
        // The jobs behind a failure in their group run again, so the handler skips them.
        const auto work_on_batch = [work,
                                    order = choice.order](std::span<const std::string> batch) {
            std::vector<Outcome> outcomes;
            std::set<std::string> failed_groups;
            for (const auto& job : batch) {
                const std::string group = fifo_group(order, job);
                outcomes.push_back(failed_groups.contains(group) ? retry() : work(job));
                if (outcomes.back().type() != Outcome::Type::ack) failed_groups.insert(group);
            }
            return outcomes;
        };
        switch (choice.handler) {
        case HandlerKind::plain: break;
        case HandlerKind::batch: return broker.subscribe(table, "q", work_on_batch).batch(2);
        case HandlerKind::transactional:
            return broker.subscribe(table, "q", [work](const std::string& job, Tx& tx) {
                tx.run("SELECT 1");
                return work(job);
            });
        case HandlerKind::owning:
            return broker.subscribe(
                table, "q", [work](const std::string& job, Delivery&& delivery) {
                    delivery.settle_async(work(job));
                });
        }
        return broker.subscribe(table, "q", work);
    }

    void wait_out_fault() { std::this_thread::sleep_for(600ms + 1ms * below(1'400)); }

    void stall_server(Relay& relay) {
        relay.hold_answers();
        wait_out_fault();
        relay.hold_answers(false);
    }

    void hold_table_lock() {
        const auto migration = database().connect();
        lock_table(*migration, below(2) == 0 ? Lock::against_all : Lock::against_writers);
        wait_out_fault();
        unlock_table(*migration);
    }

    std::mt19937 random_; // NOLINT: seeded for each round
};

ROWQ_EVERY_CASE(StallTorture);

// Runs one round per database and strategy by default, and as many as fit with `tools/stages torture`.
TEST_P(StallTorture, every_job_succeeds_once) {
    order_by_account(database());
    const auto end = std::chrono::steady_clock::now() + torture();
    unsigned seed = 10'000 * static_cast<unsigned>(GetParam().server) +
                    1'000 * static_cast<unsigned>(strategy());
    do {
        run_round(++seed);
    } while (!HasFailure() && std::chrono::steady_clock::now() < end);
}

}} // namespace rowq::test
