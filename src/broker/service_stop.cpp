// How a subscription gives back what it holds.
#include "broker/service.hpp"

#include <algorithm>
#include <iterator>
#include <thread>
#include <utility>

namespace rowq::detail::broker {

namespace {

// Counts the rows that are back.
class Release final : public claim::Settling {
public:
    explicit Release(std::size_t rows) : open_(rows) {}

    void settled(const std::exception_ptr& refused) noexcept override {
        const std::lock_guard lock(mutex_);
        if (!refused) ++released_;
        if (--open_ == 0) told_.notify_all();
    }
    [[nodiscard]] std::size_t wait_until(std::chrono::steady_clock::time_point deadline) {
        std::unique_lock lock(mutex_);
        told_.wait_until(lock, deadline, [this] { return open_ == 0; });
        return released_;
    }

private:
    std::mutex mutex_;
    std::condition_variable told_;
    std::size_t open_;
    std::size_t released_ = 0;
};

} // namespace

// Its row may have been settled by now, so that nothing else tells.
bool Service::calls_from_here() const noexcept { return CallsHandler::of_this_thread == this; }

void Service::start_no_more() {
    const std::lock_guard lock(mutex_);
    stopping_ = true;
    changed_.notify_all();
    idle_.call_all();
}

void Service::begin_stop() {
    start_no_more();
    if (!stop_.request_stop()) return;
    std::vector<std::shared_ptr<claim::Signal>> signals;
    {
        const std::lock_guard lock(mutex_);
        for (Job* job : in_work_) signals.push_back(job->signal());
    }
    for (const auto& signal : signals) signal->request_stop();
}

// Whether shutdown has asked the job's handler to stop, and the handler listens. If such a handler
// gives up, the job is not at fault: it is released in place and keeps its attempt.
bool Service::interrupted(const Job& job) const {
    return stop_.stop_requested() && job.signal()->observed();
}

void Service::give_back_ready() {
    Jobs ready;
    {
        const std::lock_guard lock(mutex_);
        ready.assign(
            std::make_move_iterator(ready_.begin()), std::make_move_iterator(ready_.end()));
        ready_.clear();
        std::ranges::move(std::exchange(repeats_, {}), std::back_inserter(ready));
        for (auto& job : keys_.take_waiting()) ready.push_back(std::move(job));
    }
    give_back_unstarted(ready);
}

void Service::give_back_unstarted(const Jobs& jobs) {
    for (const auto& job : jobs) {
        give_back_unstarted(job->others);
        auto held = job->take();
        if (!held) continue; // a stop has released it
        job->started = true;
        hand_over(*job);
        claims_->settle(
            {std::move(held), {.kind = Outcome::Kind::retry, .unstarted = true}, job}, false);
    }
}

// Its handler may go on for hours: the next row needs the connection.
void Service::lost(const Id& id) {
    tell({.kind = Event::Kind::lost, .row = &id});
    const std::lock_guard lock(mutex_);
    const auto job = std::ranges::find(in_work_, id, [](const Job* one) { return one->id(); });
    if (job != in_work_.end() && (*job)->lost()) (*job)->let_go(); // else it runs anew already
}

void Service::give_back_stale() {
    using namespace std::chrono_literals;
    Jobs stale;
    {
        const std::lock_guard lock(mutex_);
        const auto since = std::chrono::steady_clock::now() - 1s;
        const bool ahead = claims_->runs_ahead();
        const auto take = [&](auto& jobs, const auto& keeps) {
            const auto kept = std::stable_partition(jobs.begin(), jobs.end(), keeps);
            std::move(kept, jobs.end(), std::back_inserter(stale));
            jobs.erase(kept, jobs.end());
        };
        take(ready_, [&](const auto& job) {
            return ahead ? job->waits_since > since : !job->lost();
        });
        if (ahead && !stale.empty()) ahead_.stop();
        take(repeats_, [](const auto& job) { return !job->lost(); });
    }
    give_back_unstarted(stale);
}

// False if the database is away: the rows that are left come back by themselves.
bool Service::give_back(claim::Held& held, bool unstarted) {
    try {
        claims_->give_back(held, unstarted);
    } catch (...) {
        const Error error = caught("giving a row back", held.content.id);
        tell_error(error);
        return !error.connection_lost() && error.code() != ErrorCode::connect &&
               error.code() != ErrorCode::closed;
    }
    return true;
}

bool Service::wait_until_idle(std::chrono::steady_clock::time_point deadline) {
    std::unique_lock lock(mutex_);
    return changed_.wait_until(lock, deadline, [&] { return nothing_in_work(); });
}

// What a claim finds goes back with its connection; it may wait for a locked table. A lease would stay.
bool Service::wait_for_claims(std::chrono::steady_clock::time_point deadline) {
    constexpr std::chrono::seconds patience{1};
    if (setup_.table.form() != Form::lease && around_.database.holds() == nullptr)
        deadline = std::min(deadline, std::chrono::steady_clock::now() + patience);
    std::unique_lock lock(mutex_);
    return changed_.wait_until(lock, deadline, [&] { return in_flight_ == 0; });
}

void Service::wait_until_settled(std::chrono::steady_clock::time_point deadline) {
    std::unique_lock lock(mutex_);
    changed_.wait_until(lock, deadline, [&] { return settling_ == 0; });
}

Service::HeldRows Service::take_rest() {
    HeldRows rest;
    const std::lock_guard lock(mutex_);
    for (Job* job : in_work_) {
        if (job->keeps_session()) continue; // its row is free when the handler returns
        if (auto held = job->take()) rest.push_back(std::move(held));
    }
    return rest;
}

std::size_t Service::release_rest(std::chrono::steady_clock::time_point deadline) {
    if (!claims_) return 0;
    claims_->abandon();
    auto rest = take_rest();
    for (const auto& held : rest) held->signal->raise_lost();
    if (claims_->runs_ahead()) { // thousands, perhaps: together
        const auto release = std::make_shared<Release>(rest.size());
        // One may wait in its transaction for the session that another of them has on loan.
        while (!rest.empty()) {
            std::erase_if(rest, [&](auto& held) {
                if (held->transaction && held->transaction->busy()) return false;
                claims_->settle(
                    {std::move(held), {.kind = Outcome::Kind::retry, .unstarted = true}, release},
                    false);
                return true;
            });
            if (!rest.empty()) std::this_thread::sleep_for(std::chrono::milliseconds(1));
        }
        return release->wait_until(deadline);
    }
    std::size_t released = 0;
    for (const auto& held : rest) {
        if (!give_back(*held, true)) break;
        ++released;
    }
    return released;
}

} // namespace rowq::detail::broker
