#include "features/workflow/signals.hpp"

#include "core/foundation/base/uuid.hpp"
#include "core/storage/db/conflict_retry.hpp"
#include "features/workflow/call.hpp"
#include "features/workflow/sql/jobs.hpp"
#include "features/workflow/sql/promises.hpp"
#include "features/workflow/sql/steps.hpp"
#include "features/workflow/wakeups.hpp"

#include <fmt/format.h>

namespace rowq::detail::workflow {

using sql::WorkflowSql;

// An unread signal stays at least this long, so that an operator can find out what has become of it.
constexpr auto keep_unread_signal = WorkflowClient::default_keep_event;

std::string signal_owner(const Store& store, const std::string& job, std::string_view name) {
    constexpr std::size_t max_bytes = 250; // leaves room for the prefix in MySQL's column
    store.check_name("a signal", name);
    if (name.find('\n') != std::string_view::npos || name.size() + job.size() > max_bytes)
        store.reject(fmt::format(
            "the name of a signal must be one line, and have at most {} bytes together with the job's id",
            max_bytes));
    return owner::of_signals(name, job);
}

Effects queue_signal(
    Store& store, const std::string& signals, const std::string& incarnation, std::int64_t ordinal,
    std::string value) {
    const RecordKey name{
        incarnation, RecordKey::Type::signal, 0, format_uuid(as_chars(generate_uuid()))};
    Effects changes{Store::insert(
        store.statements().add_promises, Promise{
                                             .owner = signals,
                                             .name = name.text(),
                                             .state = ResultState::done,
                                             .value = std::move(value),
                                             .changed_at = store.now(),
                                             .check_at = store.now() + keep_unread_signal,
                                             .ordinal = ordinal})};
    wake_waiters(store, signals, changes);
    return changes;
}

// If only the transaction sees the job, then it has pushed the job itself.
void send_signal(
    Store& store, db::Transaction& in, db::Transaction* jobs, const Id& job, std::string_view name,
    std::string_view value) {
    const auto& sql = store.statements();
    const auto key = store.key_of(job), signals = signal_owner(store, key, name);
    const auto id = query::canonical_id(sql.table(), job);
    const auto rows = Reader(store, jobs).jobs({key});
    const bool may_run = rows.empty()
                             ? id && store.read(in, sql::select_markers(sql, {&*id, 1})).rows() > 0
                             : store.may_run_again(rows.begin()->second);
    if (!may_run)
        store.reject(
            fmt::format(
                "job {} has finished or does not exist, so the signal was not sent",
                printable(key)),
            ErrorCode::not_found);
    // The previous sender's clock may be ahead of this one's.
    const auto last =
        as_integer(store.read(in, sql::last_ordinal(sql, signals)).at(0, 0)).value_or(0);
    const auto changes = queue_signal(
        store, signals, rows.empty() ? "" : rows.begin()->second.incarnation,
        std::max(store.next_serial(), std::min(last, INT64_MAX - 1) + 1), std::string(value));
    in.run(claim::effect_calls(changes));
}

std::optional<Promise> next_signal(
    Store& store, const std::string& signals, const std::string& incarnation) {
    const auto& sql = store.statements();
    for (;;) {
        auto first =
            WorkflowSql::read_promises(store.read(sql::select_first_promise(sql, signals)));
        if (first.empty()) return std::nullopt;
        if (RecordKey::may_belong_to(first.front().name, incarnation))
            return std::move(first.front());
        if (store.write({store.bound(sql::remove_step(sql, first.front()))}).front().affected == 0)
            return std::nullopt;
    }
}

bool consume_signal(Call& call, const Promise& signal, std::string answer) {
    auto& recorder = call.run->recorder;
    auto record = call.record;
    record.state = Record::State::done;
    record.value = std::move(answer);
    auto changes = recorder.statements_to_store(record);
    changes.push_back(call.store.bound(sql::remove_step(call.store.statements(), signal)));
    const auto [is_first, is_consumed] = db::retry_on_conflict(nullptr, [&] {
        const auto reservation = call.run->context->reserve_connection();
        const auto open =
            call.store.database()->open_transaction({}); // rolls back unless committed
        const auto results = open->session().run(
            claim::effect_calls(changes), {.limits = {.idle = db::default_idle_timeout}});
        const std::pair changed(
            results[results.size() - 2].affected > 0, results.back().affected > 0);
        if (changed.first && changed.second) open->commit();
        return changed;
    });
    if (is_first && !is_consumed) return false;
    if (is_first)
        recorder.stored(record);
    else
        record = recorder.first_stored(record);
    call.record = std::move(record);
    return true;
}

} // namespace rowq::detail::workflow
