// If each subscription claimed by itself and each ack were committed by itself, a process with ten queues would send
// several transactions for each job. So one loop for each table decides when to do both, in *rounds*.
#pragma once

#include "core/engine/consume/loops/round_consumer.hpp"

#include <condition_variable>
#include <vector>

namespace rowq::detail::consume {

// A round starts when the RoundRules of any subscription ask for one. It takes all waiting acks. Where the claims
// can share a transaction, it also takes those of all subscriptions that have room, and sends everything in one
// round trip. Otherwise it has one claim, and passes the acks to the Settler.
//
// The thread that starts a round also sends it. Meanwhile another thread takes over the loop, so a round that is
// blocked holds up only the claims and acks in it. An idle loop has no thread.
//
// All calls need the consumers' mutex.
class RoundLoop {
public:
    using Time = runtime::Time;
    using Lock = std::unique_lock<std::mutex>;

    // `threads` must outlive this object.
    RoundLoop(const BrokerContext& context, ThreadPool& threads);

    // Starts serving a subscription, until join(). Throws std::system_error if the system is out of threads.
    void add(RoundConsumer& consumer);

    // Makes sure that a thread looks for a round by `due`.
    void wake_by(Time due, Time now) noexcept;

    // Waits until no thread uses a subscription any more. All of them must be stopping.
    void join(Lock& lock);

private:
    struct Part {
        RoundConsumer* consumer;
        Claim claim;
        std::unique_ptr<claim::SharedClaim> shared = {}; // null if it has a transaction of its own
        Claimer::Reply reply = ClaimFailure::not_sent;
    };
    struct Round {
        std::vector<Part> claims;
        std::vector<claim::Settler::Acks> acks;
        Time began;
        bool shares_acks = false; // they are in the transaction of the claims
    };

    void run();
    [[nodiscard]] Time next_round(Time now) const noexcept;
    [[nodiscard]] Round plan(Time now);
    void finish(Round& round, Lock& lock);

    // These two are called without the mutex.
    void send(Round& round) const;
    void send_together(Round& round) const;

    std::mutex& mutex_;
    claim::Settler& settler_;
    const runtime::Timeline timeline_;
    std::vector<RoundConsumer*> consumers_;
    WorkerThreads threads_;
    std::size_t sending_ = 0; // threads
    Time acks_apart_until_{};
    bool is_stopping_ = false;
    std::condition_variable thread_exited_;
};

} // namespace rowq::detail::consume
