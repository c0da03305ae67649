// Tracks the server's time as a measured offset from this host's time since boot.
#include "storage/query/server_clock.hpp"

#include "foundation/base/value_conversions.hpp"
#include "foundation/platform/system.hpp"
#include "storage/query/bind.hpp"
#include "storage/sql/dialect.hpp"

#include <rowq/error.hpp>

#include <algorithm>
#include <array>
#include <atomic>
#include <chrono>
#include <mutex>
#include <optional>
#include <utility>

namespace rowq::detail::query {

namespace {

using std::chrono::microseconds;

constexpr std::chrono::seconds interval{10};
constexpr std::chrono::seconds sample_timeout{5};

// Samples per measurement. The least delayed one is used, since a thread may see its response late.
constexpr int samples = 3;
// A sample that is this close to the previous measurement confirms it, and needs no others.
constexpr std::chrono::milliseconds confirming_difference{1};

class ServerClock final : public Clock {
public:
    ServerClock(
        const runtime::Runtime& runtime, const std::shared_ptr<db::Database>& database,
        sql::Statement statement)
        : database_(database),
          statement_(std::move(statement)),
          service_(
              runtime,
              [this](runtime::Time now) {
                  measure();
                  return now + interval;
              },
              {interval, interval}) {}

    [[nodiscard]] Timestamp now() const override {
        if (!started_) start();
        return Timestamp{platform::time_since_boot() + boot_.load()};
    }

private:
    void start() const;
    void measure() const;

    std::weak_ptr<db::Database> database_; // the broker's; publishers may outlive it
    sql::Statement statement_;
    mutable std::mutex start_mutex_;
    mutable std::atomic<bool> started_{false};
    mutable std::atomic<microseconds> boot_{}; // this host's boot time on the server's clock
    mutable runtime::Service service_;         // keeps the last offset if it cannot measure
};

void ServerClock::start() const {
    const std::lock_guard lock(start_mutex_);
    if (started_) return;
    measure();
    service_.start(service_.timeline().now() + interval);
    started_ = true;
}

// The server reads its clock before the response arrives, so each sample underestimates the offset
// and the largest is the most accurate.
void ServerClock::measure() const {
    const auto database = database_.lock();
    if (!database)
        throw Error(ErrorCode::closed, "cannot read the server clock: its broker was destroyed");
    const std::array calls{query::bind(statement_, {})};
    std::optional<microseconds> boot;
    for (int i = 0; i < samples; ++i) {
        const auto results = database->read(calls, {.response = sample_timeout});
        const auto here = platform::time_since_boot();
        const auto server = as_timestamp(results.front().at(0, 0)).value();
        boot = std::max(boot, std::optional(server.time_since_epoch() - here));
        if (std::chrono::abs(*boot - boot_.load()) <= confirming_difference) break;
    }
    boot_ = *boot;
}

} // namespace

std::shared_ptr<const Clock> server_clock(
    const std::shared_ptr<db::Database>& database, const runtime::Runtime& runtime) {
    auto statement = sql::dialect_for(database->kind()).server_clock();
    if (!statement) return database->timeline().apply_to(std::make_shared<const Clock>());
    return std::make_shared<const ServerClock>(runtime, database, std::move(*statement));
}

} // namespace rowq::detail::query
