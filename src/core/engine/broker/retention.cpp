#include "core/engine/broker/retention.hpp"

#include "core/engine/claim/schema_tracker.hpp"
#include "core/engine/transition/transitions.hpp"
#include "core/foundation/base/backoff.hpp"
#include "core/foundation/base/value_conversions.hpp"
#include "core/storage/query/server_clock.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <exception>
#include <optional>
#include <span>
#include <utility>

namespace rowq::detail::broker {

namespace {

constexpr std::int64_t pruned_page_rows = 500;
constexpr std::chrono::milliseconds pruning_lock_timeout{500};

// Shortens a wait by up to half, so that processes that started together do not prune together.
runtime::Time after_jittered(const runtime::Timeline& timeline, runtime::Duration wait) {
    return timeline.now() + wait -
           std::chrono::duration_cast<runtime::Time::duration>(wait * (timeline.jitter() / 2));
}

} // namespace

// Walks through the table in id order, one small page per step, so it needs no other index and no
// statement reads many rows. Not thread safe.
class Retention::Pruner {
public:
    using Duration = runtime::Duration;

    // `state` is done or dead. Throws `invalid_config` if the subscription cannot prune such jobs.
    // The consumer must outlive the pruner.
    Pruner(const consume::Consumer& consumer, JobState state, std::chrono::milliseconds age);

    struct Progress {
        std::size_t deleted = 0;
        bool finished = false; // the next step starts a new pass
    };
    // Examines one page. Throws Error if the database fails; the next step then skips the page if
    // it could be read, so that a row that cannot be deleted does not stop the pass. After a lock
    // timeout, it tries the page again.
    Progress step();

    // The time between passes: a tenth of the age, from 1 s to 1 h.
    [[nodiscard]] Duration interval() const noexcept;
    [[nodiscard]] const consume::Reporter& reporter() const noexcept {
        return consumer_.reporter();
    }
    runtime::Time due;                             // of its next step
    std::shared_ptr<const notify::TablePoll> poll; // of its table

private:
    void check() const;
    [[nodiscard]] sql::JobView view() const;

    const consume::Consumer& consumer_;
    const claim::Queue& queue_ = consumer_.queue();
    const sql::Catalog catalog_ = queue_.schema->catalog();
    JobState state_;
    std::chrono::milliseconds age_;
    std::optional<query::Position> cursor_;
};

Retention::Pruner::Pruner(
    const consume::Consumer& consumer, JobState state, std::chrono::milliseconds age)
    : consumer_(consumer), state_(state), age_(age) {
    check();
}

void Retention::Pruner::check() const {
    const auto& config = consumer_.config();
    const auto require = [&](bool condition, std::string_view text) {
        if (condition) return;
        const auto name = rowq::to_string(state_);
        throw Error(ErrorCode::invalid_config, fmt::format("keep_{}: {}", name, text))
            .at(config.table.name(), config.name());
    };
    require(
        age_.count() >= 0 && age_ <= std::chrono::hours(24 * 36'525),
        "the age must be between 0 and 100 years");
    require(
        sql::records_end_time(view(), state_),
        state_ == JobState::done
            ? "no column tells a job's age: describe processed_at, locked_at or created_at"
            : "no column tells a job's age: describe failed_at, locked_at or created_at");
}

sql::JobView Retention::Pruner::view() const {
    return {.t = {queue_.dialect, consumer_.config().table, catalog_}, .all_failed_as_dead = true};
}

Retention::Pruner::Duration Retention::Pruner::interval() const noexcept {
    return std::clamp<std::chrono::milliseconds>(
        age_ / 10, std::chrono::seconds(1), std::chrono::hours(1));
}

Retention::Pruner::Progress Retention::Pruner::step() {
    JobFilter filter{.state = state_};
    if (!consumer_.config().queue.empty()) filter.queue = consumer_.config().queue;
    const auto now = query::database_time(queue_.database);
    const Timestamp ended_by = std::max<Timestamp>(now - age_, Timestamp());
    const auto select = sql::deletion_page(view(), filter, ended_by, cursor_.has_value());
    const auto call = query::bind(
        select, {.now = now, .limit = pruned_page_rows, .cursor = cursor_ ? &*cursor_ : nullptr});
    const auto page =
        std::move(queue_.database.read({&call, 1}, {.lock = pruning_lock_timeout}).front());

    auto page_start = std::exchange(cursor_, std::nullopt);
    std::vector<Id> old_jobs;
    for (std::size_t i = 0; i < page.rows(); ++i) {
        const auto id = query::decode_id(select, page.at(i, 0));
        if (!id) continue;
        if (as_bool(page.at(i, 1)) == true) old_jobs.push_back(*id);
        if (page.rows() == std::size_t{pruned_page_rows}) cursor_ = query::Position{.id = *id};
    }
    if (old_jobs.empty()) return {0, !cursor_};
    std::size_t deleted = 0;
    try {
        // The statements test the rows again, so a job that was redriven meanwhile stays.
        const auto jobs = view();
        const transition::BatchTransition pruning{
            queue_.database,
            jobs,
            lifecycle::Event::prune,
            state_,
            sql::delete_statements(jobs, filter, ended_by),
            consumer_.config().effects,
            {.now = now}};
        deleted = static_cast<std::size_t>(
            pruning.apply(old_jobs, queue_.database.lock_limits(pruning_lock_timeout)));
    } catch (const Error& error) {
        // Locked rows are skipped, so this lock probably covers the next page too.
        if (error.cause() == ErrorCause::lock_not_available) cursor_ = std::move(page_start);
        throw;
    }
    if (deleted > 0 && state_ == JobState::dead && queue_.table.dead_head_blocks())
        consumer_.supervisor().announce_change(std::nullopt);
    if (deleted > 0)
        reporter().report(
            {.type = BrokerEvent::Type::pruned, .count = deleted, .text = rowq::to_string(state_)});
    return {deleted, !cursor_};
}

Retention::Retention(
    const runtime::Runtime& runtime, const Consumers& consumers, const notify::TablePolls& polls)
    : service_(runtime, [this](runtime::Time now) { return step(now); }) {
    const auto first = after_jittered(service_.timeline(), std::chrono::seconds(1));
    for (const auto& consumer : consumers) {
        const auto& options = *consumer->config().options;
        for (const auto& [state, age] :
             {std::pair(JobState::done, options.keep_done), {JobState::dead, options.keep_dead}}) {
            if (!age) continue;
            pruners_.push_back(std::make_unique<Pruner>(*consumer, state, *age));
            pruners_.back()->due = first;
            pruners_.back()->poll = polls.at(consumer->config().table.name());
        }
    }
}

Retention::~Retention() = default;

runtime::Time Retention::step(runtime::Time now) {
    for (const auto& one : pruners_) {
        if (!one->poll->maintains())
            one->due = std::max(one->due, service_.next_tick(notify::TablePoll::interval));
    }
    auto& pruner = **std::ranges::min_element(pruners_, {}, &Pruner::due);
    if (now < pruner.due) return pruner.due;
    return prune(pruner, now);
}

// Works half of the time while there are jobs to delete, and a tenth while it only searches.
runtime::Time Retention::prune(Pruner& pruner, runtime::Time started) const {
    constexpr std::chrono::seconds max_rest{1}, max_wait_after_error{30};
    try {
        const auto [deleted, finished] = pruner.step();
        const auto now = service_.timeline().now();
        pruner.due = finished ? after_jittered(service_.timeline(), pruner.interval()) : now;
        return service_.timeline().after_rest(
            std::min<Pruner::Duration>((now - started) * (deleted > 0 ? 1 : 9), max_rest));
    } catch (...) {
        const auto error = pruner.reporter().to_error(std::current_exception(), "pruning");
        pruner.due = service_.timeline().now(); // lets the other pruners go first
        const bool contended = error.cause() == ErrorCause::lock_not_available ||
                               error.cause() == ErrorCause::conflict;
        if (service_.stopping() || contended) return service_.timeline().now() + max_rest;
        pruner.reporter().report_error(error);
    }
    pruner.due = after_jittered(
        service_.timeline(), std::min<Pruner::Duration>(pruner.interval(), max_wait_after_error));
    return service_.timeline().now() + max_rest;
}

} // namespace rowq::detail::broker
