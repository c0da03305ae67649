#include "core/storage/query/server_clock.hpp"

#include "core/foundation/base/value_conversions.hpp"
#include "core/foundation/runtime/deadline.hpp"
#include "core/storage/query/bind.hpp"
#include "core/storage/sql/dialect.hpp"

#include <rowq/error.hpp>

#include <array>
#include <atomic>
#include <chrono>
#include <mutex>

namespace rowq::detail::query {

namespace {

constexpr std::chrono::seconds interval{10};
constexpr std::chrono::seconds sample_timeout{5};

// Samples per measurement. The least delayed one is used, since a thread may see its response late.
constexpr int samples = 3;
// A sample that is this close to the previous measurement confirms it, and needs no others.
constexpr std::chrono::milliseconds confirming_difference{1};
// A slower one, as on a new connection, says too little for that.
constexpr std::chrono::milliseconds precise_round_trip{100};

bool has_own_clock(const db::Database& database) {
    return !sql::capabilities_of(database.kind()).single_writer &&
           !database.timeline().is_simulated();
}

void measure_server_time(db::Database& database, const db::ReadCatalog& read = {}) {
    const auto statement = sql::dialect_for(database.kind()).server_clock().value();
    const std::array calls{query::bind(statement, {})};
    for (int i = 0; i < samples; ++i) {
        const runtime::Stopwatch asking;
        const auto answer = read ? read(statement.text())
                                 : database.read(calls, {.response = sample_timeout}).front();
        const auto time = as_timestamp(answer.at(0, 0)).value();
        const auto moved = database.server_time()->observe(time, asking.elapsed(), {});
        if (moved <= confirming_difference && asking.elapsed() <= precise_round_trip) break;
    }
}

class ServerClock final : public Clock {
public:
    ServerClock(const runtime::Runtime& runtime, const std::shared_ptr<db::Database>& database)
        : database_(database),
          estimate_(database->server_time()),
          service_(
              runtime,
              [this](runtime::Time now) {
                  measure();
                  return now + interval;
              },
              {interval, interval}) {}

    [[nodiscard]] Timestamp now() const override {
        if (!started_) start();
        return estimate_->now();
    }

private:
    void start() const;
    void measure() const;

    std::weak_ptr<db::Database> database_; // the broker's; publishers may outlive it
    std::shared_ptr<const Clock> estimate_;
    mutable std::mutex start_mutex_;
    mutable std::atomic<bool> started_{false};
    mutable runtime::Service service_; // keeps the last offset if it cannot measure
};

void ServerClock::start() const {
    const std::lock_guard lock(start_mutex_);
    if (started_) return;
    measure();
    service_.start(service_.timeline().now() + interval);
    started_ = true;
}

void ServerClock::measure() const {
    const auto database = database_.lock();
    if (!database)
        throw Error(ErrorCode::closed, "cannot read the server clock: its broker was destroyed");
    measure_server_time(*database);
}

} // namespace

std::shared_ptr<const Clock> server_clock(
    const std::shared_ptr<db::Database>& database, const runtime::Runtime& runtime) {
    if (!has_own_clock(*database)) return estimated_clock(*database);
    return std::make_shared<const ServerClock>(runtime, database);
}

std::shared_ptr<const Clock> estimated_clock(const db::Database& database) {
    if (has_own_clock(database)) return database.server_time();
    return database.timeline().apply_to(std::make_shared<const Clock>());
}

Timestamp database_time(db::Database& database, const db::ReadCatalog& read) {
    if (!has_own_clock(database)) return database.timeline().wall_time();
    if (!database.server_time()->is_confirmed()) measure_server_time(database, read);
    return database.server_time()->now();
}

} // namespace rowq::detail::query
