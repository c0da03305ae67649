// A broker for tests that records handler calls, can advance its clock, and can wait until idle.
#include "foundation/runtime/deadline.hpp"
#include "operations/testing/simulation.hpp"

#include <rowq/testing.hpp>

#include <algorithm>
#include <mutex>
#include <utility>

namespace rowq {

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

TestBroker::TestBroker(const TestDatabase& database, BrokerOptions options)
    : TestBroker(
          database, options, std::make_shared<Recorder>(detail::Access::config(options).observer)) {
}

TestBroker::TestBroker(
    const TestDatabase& database, BrokerOptions options, std::shared_ptr<Recorder> recorder)
    : Broker(database.url(), options.observer(recorder)),
      recorder_(std::move(recorder)),
      simulation_(database.simulation()),
      member_(simulation_->add(detail::Access::core(*this))) {
    if (detail::Access::config(options).uses_database_clock)
        throw Error(
            ErrorCode::invalid_config,
            "cannot create a TestBroker with clock(database_clock), because it needs a clock that "
            "it can advance; remove that option");
    replay_after_steps(true);
}

void TestBroker::replay_after_steps(bool enabled) {
    member_->component().replay_after_steps(enabled);
}

void TestBroker::wait_until_quiet(std::chrono::milliseconds limit) {
    if (member_->state() == Health::State::starting) start();
    simulation_->wait_until_quiet(limit);
}

void TestBroker::advance(std::chrono::microseconds by, std::chrono::milliseconds limit) {
    simulation_->check_skip(by);
    wait_until_quiet(limit);
    const Timestamp end = now() + by;
    for (auto stop = Timestamp::min(); stop < end;) {
        // The least step keeps a clock that stands still from stopping just short of a due time.
        const auto next =
            std::max(next_due_time().value_or(end), now() + std::chrono::milliseconds(1));
        stop = std::min(next, end);
        jump(std::max(stop - now(), {}), limit);
        wait_until_quiet(limit);
    }
}

void TestBroker::jump(std::chrono::microseconds by, std::chrono::milliseconds limit) {
    simulation_->jump(by, limit);
}

Timestamp TestBroker::now() const { return member_->clock()->now(); }

std::optional<Timestamp> TestBroker::next_due_time() const {
    return detail::testing::by_clock_of(*member_, simulation_->next_due_time());
}

std::optional<Timestamp> TestBroker::held_until() const {
    return detail::testing::by_clock_of(*member_, simulation_->held_until());
}

std::vector<HandlerCall> TestBroker::calls() const { return recorder_->calls(); }

std::vector<HandlerCall> TestBroker::calls(std::string_view subscription) const {
    auto found = calls();
    std::erase_if(found, [&](const auto& call) { return call.subscription != subscription; });
    return found;
}

} // namespace rowq
