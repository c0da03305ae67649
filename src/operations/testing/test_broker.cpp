// A broker for tests that records handler calls, can advance its clock, and can wait until idle.
#include "engine/broker/broker_core.hpp"

#include <rowq/testing.hpp>

#include <fmt/format.h>

#include <algorithm>
#include <atomic>
#include <mutex>
#include <stdexcept>
#include <thread>
#include <utility>

namespace rowq {

// A running clock plus an offset. A frozen clock would fall behind the database's, which may supply
// a job's due time.
class TestBroker::OffsetClock final : public Clock {
public:
    explicit OffsetClock(std::shared_ptr<const Clock> clock) : clock_(std::move(clock)) {}
    [[nodiscard]] Timestamp now() const override {
        return clock_->now() + std::chrono::microseconds(suspended_ ? 0 : offset_.load());
    }
    // Turns the offset off during Broker::start(), which checks for skew between the host and
    // database clocks.
    void suspend_offset(bool suspended) { suspended_ = suspended; }
    void advance(std::chrono::microseconds by) { offset_ += by.count(); }

private:
    std::shared_ptr<const Clock> clock_;
    std::atomic<std::chrono::microseconds::rep> offset_{0};
    std::atomic<bool> suspended_{false};
};

class TestBroker::Recorder final : public Observer {
public:
    explicit Recorder(std::shared_ptr<Observer> next)
        : next_(next ? std::move(next) : log_observer()) {}

    void on(const Event& event) noexcept override {
        if (event.delivery != nullptr) {
            record_call(event);
        } else if (event.job_id != nullptr) {
            if (event.kind == Event::Kind::settled)
                change(event, [&](HandlerCall& call) { call.outcome = event.outcome; });
            if (event.kind == Event::Kind::failed || event.kind == Event::Kind::undecodable)
                change(event, [&](HandlerCall& call) { call.error = event.text; });
        }
        next_->on(event);
    }

    [[nodiscard]] std::vector<HandlerCall> calls() const {
        const std::lock_guard lock(mutex_);
        return calls_;
    }

private:
    void record_call(const Event& event) {
        const auto& content = detail::Access::state(*event.delivery).content;
        const std::lock_guard lock(mutex_);
        calls_.push_back(
            {.subscription = std::string(event.subscription),
             .table = std::string(event.table),
             .id = content.id,
             .attempt = content.attempt,
             .headers = content.headers,
             .payload = content.payload,
             .columns = content.row,
             .outcome = {},
             .error = {}});
    }
    template <class Change>
    void change(const Event& event, const Change& change) {
        const std::lock_guard lock(mutex_);
        const auto last = std::find_if(calls_.rbegin(), calls_.rend(), [&](const auto& call) {
            return call.id == *event.job_id && call.table == event.table &&
                   call.subscription == event.subscription;
        });
        if (last != calls_.rend()) change(*last);
    }

    std::shared_ptr<Observer> next_;
    mutable std::mutex mutex_;
    std::vector<HandlerCall> calls_;
};

namespace {

std::shared_ptr<const Clock> clock_to_offset(const detail::BrokerConfig& config) {
    if (config.uses_database_clock)
        throw Error(
            ErrorCode::invalid_config,
            "cannot create a TestBroker with clock(database_clock), because it needs a clock that "
            "it can advance; remove that option");
    return config.clock ? config.clock : std::make_shared<const Clock>();
}

} // namespace

TestBroker::TestBroker(const TestDatabase& database, BrokerOptions options)
    : TestBroker(
          database, options,
          std::make_shared<OffsetClock>(clock_to_offset(detail::Access::config(options))),
          std::make_shared<Recorder>(detail::Access::config(options).observer)) {}

TestBroker::TestBroker(
    const TestDatabase& database, BrokerOptions options, std::shared_ptr<OffsetClock> clock,
    std::shared_ptr<Recorder> recorder)
    : Broker(database.url(), options.clock(clock).observer(recorder)),
      clock_(std::move(clock)),
      recorder_(std::move(recorder)) {}

void TestBroker::advance(std::chrono::microseconds by) {
    clock_->advance(by);
    detail::Access::core(*this).wake();
}

void TestBroker::start() {
    clock_->suspend_offset(true);
    try {
        Broker::start();
    } catch (...) {
        clock_->suspend_offset(false);
        throw;
    }
    clock_->suspend_offset(false);
    detail::Access::core(*this).wake(); // the restored offset may have made more jobs due
}

void TestBroker::wait_until_quiet(std::chrono::milliseconds limit) {
    if (!detail::Access::core(*this).has_started()) start();
    const auto end = std::chrono::steady_clock::now() + limit;
    while (!detail::Access::core(*this).is_quiet()) {
        if (std::chrono::steady_clock::now() > end) {
            std::string open;
            for (const auto& call : calls()) {
                if (!call.outcome && call.error.empty())
                    open += fmt::format(
                        "{} {} of {}", open.empty() ? ": job" : ", job", to_string(call.id),
                        call.subscription);
            }
            throw std::runtime_error(
                fmt::format("the broker is still busy after {} ms{}", limit.count(), open));
        }
        std::this_thread::sleep_for(std::chrono::milliseconds(1));
    }
}

std::vector<HandlerCall> TestBroker::calls() const { return recorder_->calls(); }

std::vector<HandlerCall> TestBroker::calls(std::string_view subscription) const {
    auto found = calls();
    std::erase_if(found, [&](const auto& call) { return call.subscription != subscription; });
    return found;
}

} // namespace rowq
