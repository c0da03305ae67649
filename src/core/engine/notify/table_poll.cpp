#include "core/engine/notify/table_poll.hpp"

#include <algorithm>
#include <utility>

namespace rowq::detail::notify {

bool TablePoll::has_questions() const {
    const std::lock_guard lock(mutex_);
    return !posted_.empty();
}

std::optional<db::Results> TablePoll::send(std::vector<db::Call> calls, db::RunOptions limits) {
    std::size_t next_result = calls.size();
    std::vector<std::shared_ptr<Question>> asked;
    std::unique_lock lock(mutex_);
    for (const auto& question : posted_) {
        if (--question->polls_left > 0) continue;
        asked.push_back(question);
        calls.insert(calls.end(), question->calls.begin(), question->calls.end());
    }
    std::erase_if(posted_, [](const auto& question) { return question->polls_left <= 0; });
    lock.unlock();
    if (calls.empty()) return db::Results();

    const Time asked_at = database_.timeline().now();
    auto reply = db::capture_error([&] { return database_.read(calls, limits); });
    if (reply.error) return std::nullopt;
    lock.lock();
    for (const auto& question : asked) {
        auto& answer = question->answer.emplace();
        while (answer.size() < question->calls.size())
            answer.push_back(std::move(reply.results[next_result++]));
        question->asked_at = asked_at;
        question->answered_at = database_.timeline().now();
        if (question->service != nullptr) question->service->wake();
    }
    return std::move(reply.results);
}

void TablePoll::send_all_questions() {
    std::unique_lock lock(mutex_);
    for (const auto& question : posted_) question->polls_left = 0;
    lock.unlock();
    static_cast<void>(send({}, {}));
}

db::Results PolledRead::read(std::vector<db::Call> calls, db::RunOptions limits) {
    auto question = std::make_shared<TablePoll::Question>();
    for (auto& call : calls) call.query = &question->queries.emplace_back(*call.query);
    question->calls = std::move(calls);

    std::optional<db::Results> results;
    const Time now = poll_->database_.timeline().now();
    if (const std::lock_guard lock(poll_->mutex_);
        posted_ && posted_->answer && posted_->queries == question->queries &&
        now < posted_->asked_at + TablePoll::interval + TablePoll::max_delay) {
        results = std::move(posted_->answer);
        asked_at_ = posted_->asked_at;
        answered_at_ = posted_->answered_at;
    }
    withdraw();
    if (!results) {
        results = poll_->database_.read(question->calls, limits);
        asked_at_ = now;
        answered_at_ = poll_->database_.timeline().now();
    }
    succeeded_ = std::move(question);
    return std::move(*results);
}

PolledRead::Time PolledRead::repeat(runtime::Service* service, std::chrono::seconds period) {
    auto question = std::exchange(succeeded_, nullptr);
    withdraw();
    if (!question) {
        const bool shares_tick = service != nullptr && period.count() > 0;
        return deadline_ = shares_tick ? service->next_tick(period)
                                       : poll_->database_.timeline().now() + period;
    }
    question->service = service;
    question->polls_left = period / TablePoll::interval;
    const std::lock_guard lock(poll_->mutex_);
    posted_ = poll_->posted_.emplace_back(std::move(question));
    return deadline_ = answered_at_ + period + TablePoll::max_delay;
}

bool PolledRead::is_due(Time now) const {
    const std::lock_guard lock(poll_->mutex_);
    return now >= deadline_ || (posted_ && posted_->answer);
}

void PolledRead::withdraw() {
    succeeded_.reset();
    if (!posted_) return;
    const std::lock_guard lock(poll_->mutex_);
    posted_->service = nullptr; // a poll may be under way
    std::erase(poll_->posted_, std::exchange(posted_, nullptr));
}

} // namespace rowq::detail::notify
