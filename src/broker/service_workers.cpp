// The workers of a subscription: they start when there is work that no other sees to, claim for themselves, and end when there is none for long.
#include "broker/service.hpp"

#include <algorithm>
#include <system_error>
#include <utility>

namespace rowq::detail::broker {

using namespace std::chrono_literals;

namespace {

// How long a worker without work stays, ready to begin the next row at once.
constexpr auto stays = 1s;

// Of all subscriptions together: more than these end at once.
constexpr std::size_t most_idle = 32;

// Subscriptions that poll more often keep a worker for it.
constexpr auto shortest_sleep = 500ms;

} // namespace

void Service::start() {
    const std::lock_guard lock(mutex_);
    wary_until_ = ClaimPacer::Time::clock::now() + 1min + 2 * queue_->lease;
    if (running_ == 0) call_worker(); // else it was woken before
}

void Service::wait_until_looked(std::chrono::milliseconds limit) {
    std::unique_lock lock(mutex_);
    changed_.wait_for(lock, limit, [&] { return looked_ || stopping_; });
}

// Throws std::system_error where the system has no more threads.
void Service::call_worker() {
    around_.threads.run([this] { work(); });
    ++running_;
    ++looking_;
}

// All workers that run have their hands full, and one more may run.
bool Service::nobody_looks() const noexcept {
    return looking_ == 0 && running_ < setup_.options->workers && !stopping_;
}

// Something has changed that may mean work: who waits looks for it, else a further worker does.
void Service::alert() {
    changed_.notify_all();
    if (!pacer_) return;
    if (idle_.any() && (!ready_.empty() || may_claim() || lacks_poll())) idle_.call();
    if (!nobody_looks()) return;
    const bool polls_often = setup_.options->poll_interval < shortest_sleep;
    if (ready_.empty() && !may_claim() && !(polls_often && has_room())) return;
    try {
        call_worker();
    } catch (const std::system_error&) {
        return; // those that run go on, and the next poll tries again
    }
}

void Service::wake(std::string_view group) {
    const std::lock_guard lock(mutex_);
    if (pacer_ && follows_server_clock_) pacer_->may_be_early();
    wake_for_due(group);
}

void Service::wake_for_due(std::string_view group) {
    drained_ = false;
    if (claims_)
        claims_->wake(queue_->table.ordered_by_key() ? "" : group); // there, keys are the groups
    if (pacer_) pacer_->wake();
    alert();
}

std::optional<ClaimPacer::Ticket> Service::rests_since() const {
    const std::lock_guard lock(mutex_);
    const bool rests = pacer_->rests() && ready_.empty() && in_flight_ == 0 && nothing_in_work() &&
                       !redeliveries_.has_delayed();
    return rests ? std::optional(pacer_->begin()) : std::nullopt;
}

void Service::adapt_polling() {
    const std::lock_guard lock(mutex_);
    pacer_->adapt();
}

bool Service::unattended() const {
    const std::lock_guard lock(mutex_);
    return nobody_looks() && has_room();
}

// Polls are due early by up to a quarter of their interval: so much that most of them need not come before the next tick.
bool Service::wants_look(ClaimPacer::Time now, std::chrono::milliseconds tick) const {
    const std::lock_guard lock(mutex_);
    const bool has_time = setup_.options->poll_interval >= 4 * tick;
    return nobody_looks() && has_room() && pacer_->next() <= (has_time ? now : now + tick);
}

ClaimPacer::Ticket Service::begin_look() const {
    const std::lock_guard lock(mutex_);
    return pacer_->begin();
}

void Service::looked(bool due, ClaimPacer::Ticket begun) {
    const std::lock_guard lock(mutex_);
    if (due || redeliveries_.next_expiry() <= ClaimPacer::Time::clock::now()) return wake_for_due();
    if (!nobody_looks()) return;
    constexpr double as_early_as_can_be = 1; // the next tick after that is in time
    pacer_->fell_short(ClaimPacer::Time::clock::now(), begun, as_early_as_can_be);
    pacer_->poll_by(redeliveries_.next_expiry());
    if (!pacer_->rests()) alert(); // woken meanwhile
}

void Service::look_failed(const Error* told) {
    {
        const std::lock_guard lock(mutex_);
        pacer_->failed(ClaimPacer::Time::clock::now(), share());
    }
    if (told != nullptr) tell_error(queue_->located(*told));
    tell_long_lock();
}

void Service::work() {
    std::unique_lock lock(mutex_, std::defer_lock);
    auto job = next(lock);
    while (job) {
        std::shared_ptr<Job> following;
        try {
            following = run(job);
        } catch (...) {
            give_up(*job); // out of memory before or after its handler
        }
        if (!following) ++looking_;
        job = std::move(following); // ends the one before
        if (!job) job = next(lock);
    }
    --looking_;
    --running_;
    changed_.notify_all();
    if (running_ == 1) idle_.call(); // it may end, too
}

// The first free worker looks for work, for all that are free where claims cannot run side by side. Without a job, the worker ends, and the lock is kept
// for it: whoever wakes the subscription either finds it looking or knows that it is gone.
std::shared_ptr<Job> Service::next(std::unique_lock<std::mutex>& lock) {
    const auto idle_since = ClaimPacer::Time::clock::now();
    lock.lock();
    while (!stopping_) {
        const bool claims = may_claim();
        if (!claims || ready_.size() * 2 >= ahead()) {
            if (auto job = start_ready()) {
                if (!ready_.empty() || may_claim() || lacks_poll()) alert();
                lock.unlock();
                return job;
            }
        }
        if (!claims) {
            if (!wait(lock, idle_since)) break;
            continue;
        }
        if (auto job = claim(lock)) return job;
        lock.lock();
    }
    return nullptr;
}

// The worker that calls has its hands full from here on.
std::shared_ptr<Job> Service::start_ready() {
    if (!has_batches() && in_work_.size() >= most_in_work())
        return nullptr; // handlers have kept as many
    auto job = first_ready();
    if (!job) return nullptr;
    start(*job);
    for (const auto& other : job->others) start(*other);
    --looking_;
    return job;
}

void Service::start(Job& job) {
    job.started = true;
    in_work_.insert(&job);
}

// False: the worker is to end. One minds the poll interval; the others sleep until there is work.
bool Service::wait(std::unique_lock<std::mutex>& lock, ClaimPacer::Time idle_since) {
    const auto now = ClaimPacer::Time::clock::now();
    const bool minds = lacks_poll();
    const bool surplus = around_.idle_workers >= most_idle;
    if ((now - idle_since >= stays || surplus) && may_end(minds)) return false;
    const auto end = std::max(idle_since, now - stays / 2) + stays;
    ++around_.idle_workers;
    const auto next = minds ? pacer_->next() : end;
    idle_.wait(lock, may_end(minds) ? std::min(end, next) : next, minds);
    --around_.idle_workers;
    return true;
}

// Whether a claim will be allowed at the next poll time, with no worker waiting for that time. This
// must ask may_claim(): a worker that waits for a poll it may not make would spin.
bool Service::lacks_poll() const {
    const auto now = ClaimPacer::Time::clock::now();
    const auto poll = pacer_->next();
    return in_flight_ == exchanges_.hanging(now) && may_claim(std::max(now, poll)) &&
           !idle_.polls_by(poll);
}

// The last one only where somebody else can look for work.
bool Service::may_end(bool minds) const {
    if (!ready_.empty() || in_flight_ > 0) return false;
    if (running_ > 1) return !minds;
    return !drains() && setup_.options->poll_interval >= shortest_sleep;
}

} // namespace rowq::detail::broker
