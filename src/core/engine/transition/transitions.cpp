#include "core/engine/transition/transitions.hpp"

#include "core/engine/transition/claim_guard.hpp"
#include "core/foundation/base/value_conversions.hpp"
#include "core/model/lifecycle/incarnation.hpp"

#include <algorithm>
#include <map>

namespace rowq::detail::transition {

std::vector<StoredJob> read_stored_jobs(const sql::TableSql& t, const db::Result& rows) {
    const auto formats = t.statement("");
    std::vector<StoredJob> jobs;
    for (std::size_t i = 0; i < rows.rows(); ++i) {
        const auto row = rows.row(i);
        const auto text = [&](std::size_t column) { return as_text(row[column]).value_or(""); };
        const auto id = query::decode_id(formats, row[0]);
        if (!id) continue;
        const auto shown = static_cast<JobState>(as_integer(row[1]).value_or(0));
        const auto due_at = formats.due_at_encoding.decode(row[3]);
        jobs.push_back(
            {.id = *id,
             .state = lifecycle::stored_state(shown, text(5), t.table.has_dead_state(), due_at),
             .queue = text(2),
             .marker = lifecycle::Marker::in(row[7]),
             .has_wait_mark = lifecycle::is_wait_mark(due_at),
             .incarnation = lifecycle::stored_incarnation(text(4)),
             .error = text(5),
             .ordered_key = text(6),
             .kind = text(8),
             .headers = text(7),
             .partition_key = as_text(row[9])});
    }
    return jobs;
}

claim::Effects effects_on(
    const TransitionEffects& effects, db::Transaction& in, const sql::JobView& view,
    lifecycle::Event event, std::span<const Id> ids, Timestamp now) {
    if (!effects || ids.empty()) return {};
    const auto read = [&](const sql::Statement& select) {
        return query::run_in(in)(query::bind(select, {.now = now}));
    };
    return effects(event, read_stored_jobs(view.t, read(sql::select_marked_jobs(view, ids))), read);
}

std::int64_t BatchTransition::apply(std::span<const Id> ids, db::RunOptions limits) const {
    std::int64_t changed = 0;
    ClaimGuard guard(database, view.t);
    claim::Records records;
    const auto work = [&](db::Transaction& in) {
        std::map<std::string, std::vector<Id>> by_destination;
        for (const auto& locked : in.run(calls_for(ids, {&statements.lock, 1}))) {
            for (std::size_t i = 0; i < locked.rows(); ++i) {
                if (auto id = query::decode_id(statements.lock, locked.at(i, 0)))
                    by_destination[as_text(locked.at(i, 1)).value_or(inputs.destination)].push_back(
                        std::move(*id));
            }
        }
        changed = 0;
        records.clear();
        claim::Effects all;
        for (auto& [destination, jobs] : by_destination) {
            if (narrow) jobs = narrow(std::move(jobs), in);
            if (statements.changes_queued_jobs) jobs = guard.unclaimed(in, jobs, inputs.now);
            if (jobs.empty()) continue;
            if (lifecycle::has_effects(event, from))
                std::ranges::move(
                    effects_on(effects, in, view, event, jobs, inputs.now),
                    std::back_inserter(all));
            auto added = recorder != nullptr ? recorder->records_of(in, view.t, event, jobs, inputs)
                                             : claim::Records();
            const auto expected = changed + std::ssize(jobs);
            const auto& steps = destination.empty() ? statements.change : statements.move;
            const auto calls = calls_for(jobs, steps, destination);
            const auto results = in.run(calls);
            db::check_moves(calls, results);
            for (std::size_t i = steps.size(); i <= results.size(); i += steps.size())
                changed += results[i - 1].affected;
            // If a trigger or a policy has ignored some rows, nothing tells which.
            if (changed == expected) std::ranges::move(added, std::back_inserter(records));
            if (changed == expected && with_changed_jobs) with_changed_jobs(jobs, in);
        }
        return in.finish(claim::effect_calls(all), claim::RecordWrites(records).optional());
    };
    database.transact(work, limits);
    claim::write_rest_later(records);
    return changed;
}

std::vector<db::Call> BatchTransition::calls_for(
    std::span<const Id> ids, std::span<const sql::Statement> steps,
    const std::string& destination) const {
    query::Inputs bound = inputs;
    bound.destination = destination;
    std::vector<db::Call> calls;
    const auto add = [&] {
        for (const auto& statement : steps) {
            calls.push_back(query::bind(statement, bound));
            calls.back().completes_move = &statement != steps.data();
        }
    };
    const auto& dialect = view.t.dialect;
    if (dialect.bulk_syntax().rows == sql::Parameter::ids) {
        bound.ids = dialect.list_of(ids);
        add();
    } else if (std::ranges::count(steps.front().parameters, sql::Parameter::ids) > 0) {
        constexpr std::size_t max_ids = 500; // MariaDB turns a list of 1,000 into a join
        for (std::size_t i = 0; i < ids.size(); i += max_ids) {
            bound.ids = dialect.list_of(ids.subspan(i, std::min(max_ids, ids.size() - i)));
            add();
        }
    } else {
        for (const auto& id : ids) {
            bound.id = id;
            add();
        }
    }
    return calls;
}

} // namespace rowq::detail::transition
