#include "broker/pruner.hpp"

#include "base/value_conversions.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

namespace rowq::detail::broker {

namespace {

constexpr std::int64_t pruned_page_rows = 500;
constexpr std::chrono::milliseconds pruning_lock_timeout{500};

} // namespace

Pruner::Pruner(const consume::Consumer& consumer, JobState state, std::chrono::milliseconds age)
    : consumer_(consumer), state_(state), age_(age) {
    check();
}

void Pruner::check() const {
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
        config.options->custom.where.empty(),
        "the subscription's custom where selects only unfinished jobs, so it cannot tell whose "
        "finished jobs to delete: move the condition to the table's where, or leave the option out");
    if (state_ == JobState::done) {
        require(
            config.table.keeps_done_jobs(),
            "the table deletes finished jobs at once, because it has no processed_at or status: "
            "describe such a column, or leave the option out");
    } else {
        require(
            config.options->dead_letter.empty(),
            "dead letters are jobs of another queue or table, which may have its own workers: "
            "delete them with \"rowq purge\", or leave dead_letter out");
        require(config.table.has_dead_state(), "the table has no failed_at column or dead status");
        require(
            !queue_.table.dead_head_blocks(),
            "deleting a dead job would let its strict FIFO group continue without it: leave the "
            "option out, or use the order strict-skip-dead");
    }
    require(
        sql::records_end_time(view(), state_),
        state_ == JobState::done
            ? "no column tells a job's age: describe processed_at, locked_at or created_at"
            : "no column tells a job's age: describe failed_at, locked_at or created_at");
}

sql::JobView Pruner::view() const { return {{queue_.dialect, consumer_.config().table}}; }

Pruner::Duration Pruner::interval() const noexcept {
    return std::clamp<std::chrono::milliseconds>(
        age_ / 10, std::chrono::seconds(1), std::chrono::hours(1));
}

Pruner::Progress Pruner::step() {
    JobFilter filter{.state = state_};
    if (!consumer_.config().queue.empty()) filter.queue = consumer_.config().queue;
    const auto now = queue_.clock.now();
    const Timestamp ended_by = std::max<Timestamp>(now - age_, Timestamp());
    const auto select = sql::deletion_page(view(), filter, ended_by, cursor_.has_value());
    const auto call = query::bind(
        select, {.now = now, .limit = pruned_page_rows, .cursor = cursor_ ? &*cursor_ : nullptr});
    const auto page =
        std::move(queue_.database.read({&call, 1}, {.lock = pruning_lock_timeout}).front());

    auto page_start = std::exchange(cursor_, std::nullopt);
    std::vector<Id> expired;
    for (std::size_t i = 0; i < page.rows(); ++i) {
        const auto id = query::decode_id(select, page.at(i, 0));
        if (!id) continue;
        if (as_bool(page.at(i, 1)) == true) expired.push_back(*id);
        if (page.rows() == std::size_t{pruned_page_rows}) cursor_ = query::Position{.id = *id};
    }
    if (expired.empty()) return {0, !cursor_};
    std::size_t deleted = 0;
    try {
        deleted = remove(sql::delete_statements(view(), filter, ended_by), expired);
    } catch (const Error& error) {
        // Locked rows are skipped, so this lock probably covers the next page too.
        if (error.cause() == ErrorCause::lock_not_available) cursor_ = std::move(page_start);
        throw;
    }
    if (deleted > 0)
        reporter().report(
            {.kind = Event::Kind::pruned, .count = deleted, .text = rowq::to_string(state_)});
    return {deleted, !cursor_};
}

// Both statements test the rows again, so a job that was redriven meanwhile stays.
std::size_t Pruner::remove(const sql::BulkStatements& statements, std::span<const Id> ids) const {
    const auto work = [&](db::Transaction& transaction) {
        std::vector<Id> locked;
        for (const auto& rows : transaction.run(calls_for(statements.lock, ids))) {
            for (std::size_t i = 0; i < rows.rows(); ++i) {
                if (auto id = query::decode_id(statements.lock, rows.at(i, 0)))
                    locked.push_back(std::move(*id));
            }
        }
        return transaction.finish(calls_for(statements.change.front(), locked));
    };
    std::int64_t deleted = 0;
    for (const auto& result :
         queue_.database.transact(work, queue_.database.lock_limits(pruning_lock_timeout)))
        deleted += result.affected;
    return static_cast<std::size_t>(deleted);
}

std::vector<db::Call> Pruner::calls_for(
    const sql::Statement& statement, std::span<const Id> ids) const {
    const auto now = queue_.clock.now();
    std::vector<db::Call> calls;
    if (queue_.dialect.bulk_syntax().rows == sql::Parameter::id) {
        for (const auto& id : ids) calls.push_back(query::bind(statement, {.now = now, .id = id}));
    } else if (!ids.empty()) {
        calls.push_back(query::bind(statement, {.now = now, .ids = queue_.dialect.list_of(ids)}));
    }
    return calls;
}

} // namespace rowq::detail::broker
