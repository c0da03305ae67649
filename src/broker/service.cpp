// The claim loop of a subscription.
#include "broker/service.hpp"

#include "claim/schema_tracker.hpp"
#include "db/values.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <array>
#include <utility>

namespace rowq::detail::broker {

namespace {

// Of a batch, for which there are connections unless more are asked for.
constexpr std::size_t few_keys = 10;

// found: rows of number and rowid, the latter NULL in a table without.
std::string left_out(std::int64_t count, db::Result& found) {
    std::vector<std::string> rowids;
    for (std::size_t i = 0; i < found.rows(); ++i) {
        if (auto rowid = db::as_text(found.at(i, 1))) rowids.push_back(std::move(*rowid));
    }
    auto text = fmt::format(
        "rows left out, since their id is NULL or neither an integer nor text: {}", count);
    if (!rowids.empty()) text += fmt::format("; such as rowid {}", fmt::join(rowids, ", "));
    return text;
}

} // namespace

Service::Service(Setup setup, Surroundings surroundings)
    : setup_(std::move(setup)), around_(std::move(surroundings)) {
    std::promise<void> left;
    left_ = left.get_future();
    self_ = std::shared_ptr<Service>(
        this, [left = std::move(left)](Service*) mutable { left.set_value(); });
}

Service::~Service() { end(); }

void Service::end() {
    if (!self_) return;
    begin_stop();
    give_back_ready();
    {
        std::unique_lock lock(mutex_);
        changed_.wait(lock, [&] { return running_ == 0; });
    }
    release_rest(std::chrono::steady_clock::now() + std::chrono::seconds(1));
    {
        std::unique_lock lock(mutex_);
        changed_.wait(lock, [&] { return settling_ == 0; });
    }
    self_.reset();
    left_.wait();
}

void Service::open(const sql::Dialect& dialect, std::chrono::milliseconds default_lease) {
    const auto& options = *setup_.options;
    const claim::Request request{
        .table = setup_.table,
        .group = setup_.group,
        .row_mode = setup_.row_mode,
        .writes = setup_.handler.writes,
        .batches = bool(setup_.handler.call_batch),
        .options = options,
        .lease = options.lease.value_or(default_lease)};
    auto opened = [&] {
        try {
            return claim::open_queue(around_.database, around_.clock, dialect, request);
        } catch (const Error& error) {
            throw error.at(setup_.table.name(), subscription());
        }
    }();
    queue_.emplace(std::move(opened.queue));
    auto& gate = around_.gates[setup_.table.name()];
    if (!gate) gate = queue_->gate;
    queue_->gate = gate;
    claims_ = claim::make_claims(
        *queue_, around_.watcher, around_.settler, around_.keeper,
        {.renewed =
             [this](std::size_t count) { tell({.kind = Event::Kind::renewed, .count = count}); },
         .lost = [this](const Id& id) { lost(id); },
         .ended =
             [this](const Id& id) {
                 tell(
                     {.kind = Event::Kind::warning,
                      .row = &id,
                      .text =
                          "its lease ended before it could be renewed: others may take the row"});
             },
         .error = [this](const Error& error) { tell_error(error); },
         .warning =
             [this](const Id& id, std::string_view text) {
                 tell({.kind = Event::Kind::warning, .row = &id, .text = text});
             }});
    // Of two claims side by side, the one with the later rows of a partition key may come back first.
    pacer_.emplace(
        options.poll_interval, queue_->table.keyed() ? 1 : claims_->side_by_side(most_in_work()));
    exchanges_.reserve(options.workers);
    follows_server_clock_ =
        setup_.table.has(Role::retry_after) && around_.database.kind() != db::Kind::sqlite;
    ahead_ = ClaimAhead(options.workers);
    tell({.kind = Event::Kind::opened});
    for (const auto& warning : opened.warnings)
        tell({.kind = Event::Kind::warning, .text = warning});
}

void Service::close() noexcept {
    claims_.reset(); // first: it uses the others
    queue_.reset();
    pacer_.reset();
}

const std::string& Service::subscription() const noexcept {
    return setup_.group.empty() ? setup_.table.name() : setup_.group;
}

bool Service::drained() const {
    const std::lock_guard lock(mutex_);
    return drained_;
}

bool Service::keeps_connections() const noexcept {
    return (setup_.table.form() != Form::lease || setup_.handler.writes) &&
           around_.database.holds() == nullptr;
}

std::size_t Service::connections() const noexcept {
    if (!keeps_connections()) return 2;
    const std::size_t claims = setup_.table.form() == Form::lease ? 2 : 0;
    if (setup_.handler.call_batch && setup_.table.form() == Form::advisory)
        return most_in_work() * std::min(setup_.options->batch.value_or(few_keys), few_keys);
    return claims + (one_by_one() ? 1 : most_in_work());
}

// A handler that has lost its row may still work on it: another process would start the row anew, this one waits.
std::shared_ptr<Job> Service::first_ready() {
    const auto found = std::find_if(ready_.begin(), ready_.end(), [&](const auto& job) {
        return may_start(job) &&
               std::all_of(job->others.begin(), job->others.end(), [&](const auto& other) {
                   return may_start(other);
               });
    });
    if (found == ready_.end()) return nullptr;
    auto job = std::move(*found);
    ready_.erase(found);
    return job;
}

bool Service::may_start(const std::shared_ptr<Job>& job) const {
    return (returning_.empty() || !returning_.contains(job->id())) && !in_work_.contains(job.get());
}

std::size_t Service::most_in_work() const noexcept {
    return setup_.options->max_in_work.value_or(setup_.options->workers);
}

// Who sets the number has rows wait for workers, unless they waited long. Else none is claimed for a worker that has its hands full, but those ahead.
// Of a fifo group, the next is claimed once the last is settled.
std::size_t Service::limit() const noexcept {
    if (one_by_one()) return settling_ == 0 ? 1 : 0;
    if (setup_.options->max_in_work && !ahead_.stopped() && may_wait()) return most_in_work();
    return std::min(in_work_.size() + free_workers(), most_in_work()) + ahead();
}

// Those that could begin a row now. Handlers may have kept more rows than there are workers.
std::size_t Service::free_workers() const noexcept {
    const std::size_t workers = setup_.options->workers;
    const std::size_t busy = running_ - std::min(running_, looking_ + exchanges_.size());
    return workers - std::min(workers, busy);
}

std::size_t Service::ahead() const noexcept {
    const bool may = claims_ && !setup_.options->max_in_work && !has_batches() && may_wait();
    return may ? std::min(ahead_.rows(), claims_->most_ahead()) : 0;
}

// Those that wait for others of their partition key take the place of rows claimed ahead, but none from a free worker.
std::size_t Service::claimed_rows() const noexcept {
    return in_work_.size() + ready_.size() + in_flight_ + std::min(keys_.waiting(), ahead());
}

bool Service::has_room() const noexcept {
    if (is_wary()) return may_claim_alone();
    // One may have to wait for a row that is still in work here; the workers that are free go on behind it.
    if (has_batches()) return ready_.size() < setup_.options->workers && settling_ < most_settling;
    return claimed_rows() < limit() && settling_ < most_settling;
}

// Of rows that free workers are to have, the claim under way has asked for all. Beside those of other subscriptions, a second one would only bring rows
// to wait.
bool Service::may_claim(ClaimPacer::Time at) const {
    const bool alone = around_.claims <= in_flight_ && ahead() >= setup_.options->workers;
    if (in_flight_ > 0 && claims_->runs_ahead() && !alone) return false;
    return has_room() && pacer_->may_claim(at, in_flight_, exchanges_.hanging(at));
}

std::size_t Service::asked_for() const noexcept {
    if (is_wary()) return 1;
    if (has_batches()) return std::min({queue_->batch, next_batch_, ahead_.that_fit()});
    if (!claims_->runs_ahead()) return 1;
    const std::size_t rows = std::min(limit() - claimed_rows(), ahead_.a_claim());
    return keys_.waiting() < most_in_lines ? rows : std::min(rows, setup_.options->workers);
}

// Comes back unlocked, with a row for the worker that calls if there is one. finished: to be settled in the same exchange.
std::shared_ptr<Job> Service::claim(
    std::unique_lock<std::mutex>& lock, std::optional<claim::Finished> finished) {
    const std::size_t rows = asked_for();
    ++in_flight_;
    ++around_.claims;
    const auto begun = ClaimPacer::Time::clock::now();
    exchanges_.claim_began(begun);
    if (finished) exchanges_.begin(begun);
    if (!ready_.empty() || may_claim()) idle_.call();
    if (pacer_->polls(begun)) claims_->look_everywhere();
    update_exclusions(begun);
    const Beginning beginning{pacer_->begin(), finished_, pass_keys(), is_wary()};
    lock.unlock();
    std::optional<Arrivals> arrivals;
    std::optional<Error> failure;
    try {
        auto claimed = finished ? claims_->settle_and_claim(std::move(*finished), stop_.get_token())
                                : claims_->claim(rows, stop_.get_token());
        if (claimed) arrivals = arrivals_of(std::move(*claimed));
    } catch (...) {
        failure = caught("a claim");
        if (is_locked(*failure))
            tell_long_lock();
        else if (!stop_.stop_requested())
            tell_error(*failure);
    }
    --around_.claims;
    lock.lock();
    if (finished) {
        exchanges_.end(begun);
        ++looking_; // not while it settled: others could have worked meanwhile
    }
    if (arrivals && stopping_) { // too late: in flight until its rows are back
        for (auto& job : arrivals->jobs) admit(std::move(job));
        lock.unlock();
        give_back_ready();
        lock.lock();
        arrivals.reset();
    }
    --in_flight_;
    if (arrivals) exchanges_.claim_answered(begun);
    if (failure && failure->refusal() == Refusal::read_only) pacer_->shorten_backoff();
    std::optional<Accepted> accepted;
    if (arrivals)
        accepted = accept(std::move(*arrivals), beginning);
    else if (failure && is_locked(*failure))
        pacer_->locked(ClaimPacer::Time::clock::now(), share());
    else if (failure)
        pacer_->failed(ClaimPacer::Time::clock::now(), share());
    looked_ = true;
    auto job = stopping_ ? nullptr : start_ready();
    if (!accepted || accepted->too_many.empty())
        alert();
    else
        ++in_flight_; // until they are back
    lock.unlock();
    if (accepted) report(std::move(*accepted));
    return job;
}

// Somebody changes the table: no mistake, and soon over. A lock that the gate does not know of is an error like others.
bool Service::is_locked(const Error& error) const noexcept {
    return error.refusal() == Refusal::locked && queue_->gate->locked();
}

void Service::tell_long_lock() const {
    if (!queue_->gate->worth_telling()) return;
    tell(
        {.kind = Event::Kind::warning,
         .text = fmt::format(
             "somebody has had the table locked for more than {} s: its rows and their outcomes wait",
             claim::TableGate::long_lock.count())});
}

Service::Accepted Service::accept(Arrivals arrivals, Beginning beginning) {
    arrivals.blocked |= beginning.passes_keys && !arrivals.full;
    blocked_ |= arrivals.blocked;
    if (arrivals.blocked && finished_ != beginning.finished) pacer_->wake();
    Accepted accepted;
    accepted.rows = arrivals.jobs.size();
    const std::size_t first = ready_.size();
    const bool spent = has_spent(arrivals);
    for (auto& job : arrivals.jobs) admit(std::move(job));
    accepted.too_many = take_suspects(first, beginning.wary);
    if (has_batches()) part_repeats(first, accepted.too_many);
    Jobs rest = has_batches() ? gather_from(first) : spent ? waiting_from(first) : Jobs{};
    std::move(rest.begin(), rest.end(), std::back_inserter(accepted.too_many));
    set_repeats_aside(first);
    if (accepted.too_many.empty()) ahead_.claimed(accepted.rows, arrivals.bytes);
    if (spent || !may_wait()) {
        for (auto& job : keys_.take_waiting()) accepted.too_many.push_back(std::move(job));
    }
    if (accepted.rows > 0) pacer_->found();
    const auto now = ClaimPacer::Time::clock::now();
    if (arrivals.full || !accepted.too_many.empty())
        pacer_->full(now, accepted.rows, in_flight_ - exchanges_.hanging(now));
    else
        pacer_->fell_short(now, beginning.ticket, share(), arrivals.everywhere);
    pacer_->poll_by(redeliveries_.next_expiry());
    if (accepted.rows > 0) drained_ = false;
    accepted.idle = accepted.rows == 0 && ready_.empty() && nothing_in_work() && in_flight_ == 0;
    return accepted;
}

void Service::report(Accepted accepted) {
    return_spent(accepted.too_many);
    if (accepted.rows > 0) return tell({.kind = Event::Kind::claimed, .count = accepted.rows});
    if (accepted.idle) tell({.kind = Event::Kind::waiting});
    if (told_unreadable_ == 0) look_for_unreadable(false);
    if (accepted.idle && drains()) check_drained();
}

// Rows that no claim takes, told once; again at the end of a drain if they have become more.
void Service::look_for_unreadable(bool delayed_too) {
    const auto& statement = queue_->statements.unreadable;
    if (statement.empty()) return;
    try {
        auto inputs = queue_->inputs();
        if (delayed_too) inputs.now = std::chrono::sys_days{std::chrono::year{9999} / 12 / 31};
        const std::array calls{statement.call(inputs)};
        auto found = std::move(around_.database.read(calls).front());
        if (found.rows() == 0) return;
        const auto count = db::as_integer(found.at(0, 0)).value_or(0);
        if (told_unreadable_.exchange(count) >= count) return;
        const auto text = left_out(count, found);
        tell(
            {.kind = Event::Kind::undecodable,
             .count = static_cast<std::size_t>(count),
             .text = text});
    } catch (...) {
        if (!stop_.stop_requested()) tell_error(caught("a look for rows without a usable id"));
    }
}

void Service::check_drained() {
    bool empty = false;
    const auto woken = [this] {
        const std::lock_guard lock(mutex_);
        return pacer_->begin();
    };
    const auto before = woken();
    try {
        empty = claim::retry_on_schema_change(*queue_, [&] {
            const std::array calls{queue_->statements.unfinished.call(queue_->inputs())};
            return around_.database.read(calls).front().rows() == 0;
        });
    } catch (...) {
        if (!stop_.stop_requested()) tell_error(caught("a look whether the queue is empty"));
    }
    {
        const std::lock_guard lock(mutex_);
        if (!empty || pacer_->begin() != before || std::exchange(drained_, true)) return;
    }
    look_for_unreadable(true);
    around_.on_drained();
}

double Service::share() { return std::uniform_real_distribution<double>(0, 1)(random_); }

void Service::tell(Event event, const Job* job) const {
    event.table = setup_.table.name();
    event.subscription = subscription();
    if (job != nullptr) {
        event.row = &job->id();
        event.attempt = job->attempt();
    }
    around_.observer.on(event);
}

// What is being handled, as an Error: drivers and the standard library throw what they like.
Error Service::caught(std::string_view what_failed, std::optional<Id> row) const {
    const auto wrapped = [&](std::string_view why) {
        return queue_->located(
            Error(ErrorCode::database, std::string(what_failed).append(" failed: ").append(why)),
            row);
    };
    try {
        throw;
    } catch (const Error& error) {
        return queue_->located(error, row);
    } catch (const std::exception& error) {
        return wrapped(error.what());
    } catch (...) {
        return wrapped("something was thrown that is no std::exception");
    }
}

void Service::tell_error(const Error& error, int attempt) const {
    tell(
        {.kind = Event::Kind::error,
         .row = error.row() ? &*error.row() : nullptr,
         .attempt = attempt,
         .text = error.what(),
         .error = &error});
}

} // namespace rowq::detail::broker
