// The server's time less the time since this host was started: measured, and added to the latter.
#include "query/server_clock.hpp"

#include "db/values.hpp"
#include "query/prepared.hpp"
#include "sql/dialect.hpp"

#include <rowq/error.hpp>

#include <algorithm>
#include <array>
#include <atomic>
#include <chrono>
#include <condition_variable>
#include <ctime>
#include <mutex>
#include <optional>
#include <stop_token>
#include <thread>
#include <utility>

namespace rowq::detail::query {

namespace {

using std::chrono::microseconds;

constexpr std::chrono::seconds interval{10};
constexpr std::chrono::seconds max_answer{5};

// Of which the quickest counts: a thread may have to wait before it sees its answer.
constexpr int questions = 3;

// Goes on while the machine sleeps, and cannot be set.
microseconds since_boot() noexcept {
    timespec now{};
    clock_gettime(CLOCK_BOOTTIME, &now);
    return std::chrono::seconds(now.tv_sec) + microseconds(now.tv_nsec / 1'000);
}

class ServerClock final : public Clock {
public:
    ServerClock(const std::shared_ptr<db::Database>& database, sql::Statement question)
        : database_(database), question_(std::move(question)) {}

    [[nodiscard]] Timestamp now() const override {
        if (!begun_) begin();
        return Timestamp{since_boot() + boot_.load()};
    }

private:
    void begin() const;
    void measure() const;
    void follow(const std::stop_token& stop) const;

    std::weak_ptr<db::Database> database_; // the broker's; publishers may outlive it
    Prepared question_;
    mutable std::mutex beginning_;
    mutable std::atomic<bool> begun_{false};
    mutable std::atomic<microseconds> boot_{}; // of this host, by the server's clock
    mutable std::jthread thread_;              // last: it uses the rest
};

void ServerClock::begin() const {
    const std::lock_guard lock(beginning_);
    if (begun_) return;
    measure();
    thread_ = std::jthread([this](const std::stop_token& stop) { follow(stop); });
    begun_ = true;
}

// The server has read its clock before the answer is here, so none of the measurements is too late.
void ServerClock::measure() const {
    const auto database = database_.lock();
    if (!database) throw Error(ErrorCode::closed, "the broker of this clock is gone");
    const std::array calls{question_.call({})};
    std::optional<microseconds> boot;
    for (int i = 0; i < questions; ++i) {
        const auto results = database->read(calls, {.answer = max_answer});
        const auto here = since_boot();
        const auto server = db::as_timestamp(results.front().at(0, 0)).value();
        boot = std::max(boot, std::optional(server.time_since_epoch() - here));
    }
    boot_ = *boot;
}

void ServerClock::follow(const std::stop_token& stop) const {
    std::mutex mutex;
    std::condition_variable_any never;
    std::unique_lock lock(mutex);
    while (!never.wait_for(lock, stop, interval, [&] { return stop.stop_requested(); })) {
        try {
            measure();
        } catch (const std::exception&) {
            continue; // the server is away: what was measured last still holds
        }
    }
}

} // namespace

std::shared_ptr<const Clock> server_clock(const std::shared_ptr<db::Database>& database) {
    auto question = sql::dialect_for(database->kind()).server_clock();
    if (question.empty()) return std::make_shared<const Clock>();
    return std::make_shared<const ServerClock>(database, std::move(question));
}

} // namespace rowq::detail::query
