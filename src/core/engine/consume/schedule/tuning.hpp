// The constants of the schedule, each with its reason. Try a change in the fleet simulation first.
#pragma once

#include "core/foundation/base/backoff.hpp"

#include <chrono>
#include <cstddef>

namespace rowq::detail::consume::tuning {

using std::chrono::microseconds, std::chrono::milliseconds, std::chrono::seconds;

// Polls

// The time between polls that take the place of notifications. It is a little shorter than max_ack_wait, so that
// acks can wait for the round of the next poll.
inline constexpr microseconds pace = milliseconds(220);
// A busy process polls often enough to find this many jobs each time. The fleet of the benchmarks finds about 3,
// and stays at the usual pace.
inline constexpr double jobs_per_poll = 5;
// Bounds what the polls of a very busy process cost the database.
inline constexpr microseconds fastest_pace = milliseconds(40);
// A failed poll is repeated after this time, whatever interval the user has chosen.
inline constexpr microseconds default_poll_interval = seconds(1);
// Traffic has ended after this many poll intervals without a job.
inline constexpr int quiet_intervals = 5;
// Without notifications, traffic is polled this many times per interval. By default, that is about the pace.
inline constexpr int polls_per_interval = 5;
// A due time that the database's clock has set may lie this far in the future of the host's.
inline constexpr milliseconds clock_skew{100};

// Claims

// A few full claims are common under steady traffic too. More jobs than this from full claims in a row are a backlog.
inline constexpr std::size_t backlog_jobs = 12;
// A worker claims at once after a job that was no longer than this, or it would spend most of its time waiting for polls.
inline constexpr microseconds short_job = pace / 4;
// If at most one in this many workers is busy, the others do not wait for a poll. One claim then serves them all.
inline constexpr std::size_t workers_per_busy_one = 4;
// A claim ends with the job that takes it to this size, and no more than this is prefetched. That bounds the memory.
inline constexpr std::size_t max_claim_bytes = 16U << 20U;
// A batch may be larger, because its length is the user's choice.
inline constexpr std::size_t max_batch_bytes = 64U << 20U;
// The first jobs may mislead about the others, so claims start small, and grow by this factor.
inline constexpr std::size_t first_claim = 16, claim_growth = 4;
// The mean duration of jobs has about this many, so that it follows a change within a few claims.
inline constexpr int averaged_durations = 8;
// Claims stop while this many settlements are uncommitted, which bounds the reruns after a crash.
inline constexpr std::size_t max_settling = 2'000;
// How long a claim or settlement that does not return keeps the workers of a pool waiting.
inline constexpr seconds max_reservation{3};

// Prefetch

// Bounds the jobs that lose an attempt in a crash without having started.
inline constexpr std::size_t max_prefetched_jobs = 1'000;
// In a pool and under a gate, this many for each worker, unless more start without delay.
inline constexpr std::size_t few_prefetched_jobs = 2;
// A job that starts within this time is as good as claimed for a free worker.
inline constexpr microseconds no_delay = milliseconds(2);
// The next claim starts when one in this many prefetched jobs is left, which lasts until it returns.
inline constexpr std::size_t prefetched_per_left_job = 4;
// The jobs that will start within this time are prefetched. A claim then replaces those of one pace, so acks can always
// wait for its round.
inline constexpr microseconds prefetch_time =
    pace + pace / std::int64_t{prefetched_per_left_job - 1};
// A job that has waited this long for a worker is released for other processes.
inline constexpr seconds max_wait_for_worker{1};
// Nothing is prefetched for this long after a claim has found a last attempt, because more may follow.
inline constexpr seconds prefetch_pause{1};
// How long a pending release holds up other work. Another session's lock can block it indefinitely.
inline constexpr seconds max_release_wait{1};

// Rounds

// The guarantees name this time. A claim or a round that takes longer counts as slow.
inline constexpr milliseconds max_ack_wait{250};
// For this many claimed jobs or acks, a transaction of their own adds little. It then runs beside the other.
inline constexpr std::size_t worth_a_transaction = 200;
// Keeps a transaction short if hundreds of queues are woken at once. The others follow in further rounds.
inline constexpr std::size_t max_shared_claims = 32;
// After a slow round, acks go apart for this many times as long. So they delay claims for 5 % of the time at most.
inline constexpr int acks_apart_factor = 20;

// Errors

// A claim can also fail because the pool is still backing off. The two delays add up, and together
// they must let work resume within 5 s of a failover.
inline constexpr Backoff claim_backoff{milliseconds(100), seconds(3)};
inline constexpr Backoff settlement_backoff{milliseconds(100), seconds(5)};
// The first pause after a conflict is shorter, because the other transaction has made progress.
inline constexpr Backoff conflict_backoff{milliseconds(25), seconds(5)};
// Keeps a backoff under a second, so that work resumes soon after a failover.
inline constexpr int max_doublings_in_failover = 3;

// Suspects. Which jobs are suspects also matters to the SQL; see attempt_limits.hpp.

// A suspect's head start after its second crash, in which most jobs end, and its growth with each further one.
inline constexpr seconds first_head_start{1};
inline constexpr int head_start_growth = 4;
// How long other suspects wait for a suspect's settlement, and it for their release. A lock can block both.
inline constexpr milliseconds max_wait_for_suspect{500};
// Nothing announces that another subscription has left the SuspectSlot, so one that has left suspects
// looks again this often.
inline constexpr seconds suspect_poll_interval{1};
// A backoff after a crash is kept in memory, so it must be far shorter than the life of a process.
inline constexpr microseconds max_crash_backoff = seconds(10);

} // namespace rowq::detail::consume::tuning
