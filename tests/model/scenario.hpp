// The features of one run of the model-based test. The test and its workers derive them from the seed.
#pragma once

#include "core/model/table/description.hpp"

#include <rowq/limit.hpp>
#include <rowq/standard_table.hpp>

#include <fmt/format.h>

#include <array>
#include <chrono>
#include <cstdint>
#include <optional>
#include <random>
#include <string>
#include <vector>

namespace rowq::test::model {

using detail::FifoOrder;
// Microseconds of the monotonic clock, which all processes of a machine share.
using Time = std::int64_t;
inline constexpr Time never = INT64_MAX;

[[nodiscard]] inline Time now() {
    return std::chrono::steady_clock::now().time_since_epoch() / std::chrono::microseconds(1);
}

// Avoids the standard distributions, whose results differ between libraries.
class Random {
public:
    explicit Random(std::uint64_t seed) : engine_(seed) {}

    int below(std::size_t bound) { return static_cast<int>(engine_() % bound); }
    bool percent(int chance) { return below(100) < chance; }
    template <class Range>
    decltype(auto) pick(Range& range) {
        return range[engine_() % range.size()];
    }

private:
    std::mt19937_64 engine_;
};

enum class Order { none, keys, queue, all_queues };
enum class Driver { handler, transaction, batch, receiver };

inline const std::array<std::string, 2> queues{"red", "blue"};
inline constexpr int max_attempts = 5;
inline constexpr const char* paused_key = "k1"; // from before the first worker starts

struct Scenario {
    Scenario(ClaimStrategy claim, std::uint64_t number) : strategy(claim), seed(number) {
        Random random(seed);
        const bool advisory = strategy == ClaimStrategy::advisory;
        order = static_cast<Order>(random.below(advisory ? 1 : 4));
        if (random.percent(50) && has_groups())
            fifo_order = random.percent(50) ? FifoOrder::strict : FifoOrder::strict_skip_dead;
        driver = static_cast<Driver>(random.below(4));
        fair = random.percent(60) && (order == Order::none || order == Order::keys);
        locks_keys = random.percent(40) && advisory;
        shares_workers = random.percent(25) && driver != Driver::receiver;
        waits_for_batches = random.percent(30) && driver == Driver::batch;
        serializable =
            random.percent(20) && strategy == ClaimStrategy::lease && driver != Driver::transaction;
        keeps_done = random.percent(30);
        unique = random.percent(60);
        operates = random.percent(60);
        has_faults = random.percent(35);
        keys = random.percent(70) ? 3 : 30;
        workers = 1 + static_cast<std::size_t>(random.below(3));
        for (const bool per_partition_key : {false, true}) {
            Limit limit{.queue = queues[0], .per_partition_key = per_partition_key};
            if (random.percent(25)) limit.concurrency = 1 + random.below(2);
            if (random.percent(20))
                limit.rate =
                    Rate{per_partition_key ? 20 : 50, std::chrono::seconds(1), 1 + random.below(4)};
            if (limit.concurrency || limit.rate) limits.push_back(limit);
        }
        routes_kinds = random.percent(70) && driver == Driver::handler;
        has_workflows = random.percent(40);
        pauses_keys = random.percent(50);
        has_waiting_keys = random.percent(50);
        // It is stricter than any limit for all keys, so that those hold for this key too.
        if (random.percent(30))
            limits.push_back(
                {.queue = queues[0],
                 .concurrency = 1,
                 .rate = random.percent(50) ? std::optional(Rate{15, std::chrono::seconds(1), 1})
                                            : std::nullopt,
                 .partition_key = "k0"});
    }

    [[nodiscard]] bool has_groups() const { return order >= Order::keys; }
    [[nodiscard]] bool is_strict() const { return fifo_order != FifoOrder::relaxed; }

    [[nodiscard]] StandardTableOptions table() const {
        return {
            .name = "jobs",
            .claim = strategy,
            .lock_key = locks_keys ? "key-{partition_key}" : "",
            .order = order >= Order::queue ? detail::queue_ordering(fifo_order) : Ordering::none,
            .key_index = true,
            .done_jobs = keeps_done};
    }

    [[nodiscard]] std::string describe() const {
        constexpr std::array orders{"none", "keys", "queue", "all queues"};
        constexpr std::array drivers{"handler", "transaction", "batch", "receiver"};
        auto text = fmt::format(
            "seed {}: order {} ({}), {}, {} workers, {} keys", seed,
            orders.at(static_cast<std::size_t>(order)),
            to_string(detail::queue_ordering(fifo_order)),
            drivers.at(static_cast<std::size_t>(driver)), workers, keys);
        for (const auto& [on, name] :
             {std::pair(fair, "fair"),
              {locks_keys, "lock key"},
              {shares_workers, "pool"},
              {waits_for_batches, "batch_wait"},
              {serializable, "serializable"},
              {keeps_done, "keep done"},
              {unique, "unique"},
              {routes_kinds, "kinds"},
              {has_workflows, "workflows"},
              {pauses_keys, "pauses of keys"},
              {has_waiting_keys, "waiting keys"},
              {operates, "operator"},
              {has_faults, "faults"}}) {
            if (on) text.append(", ").append(name);
        }
        for (const auto& limit : limits) {
            const char* const scope = limit.partition_key       ? " for k0"
                                      : limit.per_partition_key ? " per key"
                                                                : "";
            if (limit.concurrency) text += fmt::format(", {} at once{}", *limit.concurrency, scope);
            if (limit.rate) text += fmt::format(", {}{}", to_string(*limit.rate), scope);
        }
        return text;
    }

    ClaimStrategy strategy;
    std::uint64_t seed;
    Order order;
    FifoOrder fifo_order = FifoOrder::relaxed;
    Driver driver;
    bool fair;
    bool locks_keys; // the advisory lock covers the partition key instead of the job
    bool shares_workers;
    bool waits_for_batches;
    bool serializable;
    bool keeps_done;
    bool unique;           // some pushes have a unique key
    bool operates;         // an operator cancels, deletes, retries, redrives and pauses
    bool has_faults;       // workers are killed, restarted and disconnected
    bool routes_kinds;     // and the first worker process does not know one of them
    bool has_workflows;    // jobs keep results; some wait, belong to a job group or have a deadline
    bool pauses_keys;      // handlers and the operator do
    bool has_waiting_keys; // so many other keys are paused that the workers watch for events
    std::size_t keys;
    std::size_t workers; // per subscription
    std::vector<Limit> limits;
};

} // namespace rowq::test::model
