#include "core/engine/consume/loops/round_loop.hpp"

#include <algorithm>
#include <utility>

namespace rowq::detail::consume {

// A subscription has one claim at a time, which bounds the number of threads.
RoundLoop::RoundLoop(const BrokerContext& context, ThreadPool& threads)
    : mutex_(context.mutex),
      settler_(context.settler),
      timeline_(context.runtime.timeline()),
      threads_(
          {.max_workers = SIZE_MAX, .timeline = timeline_}, threads, context.idle_workers,
          [this] { run(); }) {}

void RoundLoop::add(RoundConsumer& consumer) {
    consumers_.push_back(&consumer);
    if (threads_.size() == 0) threads_.start_worker();
}

void RoundLoop::wake_by(Time due, Time now) noexcept { threads_.dispatch(due, now, sending_); }

void RoundLoop::join(Lock& lock) {
    is_stopping_ = true;
    threads_.wake_all();
    thread_exited_.wait(lock, [&] { return threads_.size() == 0; });
    consumers_.clear();
}

void RoundLoop::run() {
    Lock lock(mutex_);
    for (Time idle_since = timeline_.now();;) {
        const Time now = timeline_.now();
        if (const Time due = next_round(now); due > now) {
            if (is_stopping_ || !threads_.wait(lock, due, idle_since)) break;
            continue;
        }
        Round round = plan(now);
        for (auto& part : round.claims) part.consumer->post_demand(now);
        ++sending_;
        wake_by(next_round(now), now);
        lock.unlock();
        send(round);
        lock.lock();
        --sending_;
        finish(round, lock);
        idle_since = timeline_.now();
    }
    threads_.worker_exited();
    thread_exited_.notify_all();
}

RoundLoop::Time RoundLoop::next_round(Time now) const noexcept {
    for (auto* consumer : consumers_) consumer->refresh(now);
    Time next = Time::max();
    for (const auto* consumer : consumers_) next = std::min(next, consumer->round_due(now));
    return next;
}

RoundLoop::Round RoundLoop::plan(Time now) {
    Round round{.claims = {}, .acks = {}, .began = now};
    for (auto* consumer : consumers_) consumer->take_acks(round.acks);

    for (auto* consumer : consumers_) {
        if (consumer->claim_due(now) > now) continue;
        const std::size_t tasks = consumer->claim_size(now);
        if (tasks > 0 && consumer->can_share_claim()) continue;
        round.claims.push_back({consumer, consumer->start_claim(tasks, now)});
        return round;
    }

    for (auto* consumer : consumers_) {
        const std::size_t tasks = consumer->claim_size(now);
        if (tasks == 0 || !consumer->can_share_claim()) continue;
        const Claim claim = consumer->start_claim(tasks, now);
        round.claims.push_back({consumer, claim, consumer->share(claim)});
        if (round.claims.size() == tuning::max_shared_claims) break;
    }
    round.shares_acks = !round.claims.empty() && !round.acks.empty() && now >= acks_apart_until_;
    return round;
}

void RoundLoop::send(Round& round) const {
    if (!round.shares_acks) {
        settler_.add(round.acks);
        round.acks.clear();
    }
    if (!round.claims.empty() && round.claims.front().shared) return send_together(round);
    for (auto& part : round.claims) part.reply = part.consumer->claimer().send(part.claim);
}

// If the database rolls the transaction back, the claims count as not sent, and each is repeated alone. If its reply
// is lost, they have failed, and any leases that they took will expire.
void RoundLoop::send_together(Round& round) const {
    const Time sent = timeline_.now();
    const auto statements = [&] {
        std::vector<db::Call> calls;
        for (auto& part : round.claims) calls.push_back(part.shared->bind());
        return calls;
    };
    try {
        const auto& queue = round.claims.front().consumer->queue();
        auto results = settler_.commit_with_claims(queue, round.acks, statements);
        // The cursors must not take the time of all statements for a slow scan of their own.
        const auto time_each =
            (timeline_.now() - sent) / (std::ssize(round.claims) + std::ssize(round.acks));
        for (std::size_t i = 0; results && i < results->size(); ++i) {
            Part& part = round.claims[i];
            part.reply = part.consumer->claimer().receive(
                *part.shared, std::move((*results)[i]), sent, time_each);
        }
    } catch (...) {
        for (auto& part : round.claims)
            part.reply = part.consumer->claimer().fail(std::current_exception());
    }
    for (auto& part : round.claims) part.shared.reset();
}

// Acks can be slow too, as through a trigger. They then go apart for a while.
void RoundLoop::finish(Round& round, Lock& lock) {
    const Time now = timeline_.now();
    if (const auto time = now - round.began; round.shares_acks && time > tuning::max_ack_wait)
        acks_apart_until_ = now + tuning::acks_apart_factor * time;
    for (auto& part : round.claims)
        part.consumer->finish_claim(part.claim, std::move(part.reply), now);
    for (auto& part : round.claims) part.consumer->dispatch(now);
    for (auto& part : round.claims) {
        part.consumer->unlock_and_release(lock);
        lock.lock();
    }
}

} // namespace rowq::detail::consume
