#include "operations/admin/erasure.hpp"

#include "core/engine/preflight/role_checks.hpp"
#include "core/engine/preflight/topology.hpp"
#include "core/foundation/base/json_object.hpp"
#include "core/model/lifecycle/incarnation.hpp"
#include "core/storage/db/conflict_retry.hpp"
#include "features/unique/sql/unique_keys.hpp"
#include "features/workflow/sql/promises.hpp"
#include "features/workflow/sql/waits.hpp"
#include "features/workflow/sql/workflow_queries.hpp"
#include "operations/admin/changed_keys.hpp"
#include "operations/admin/history.hpp"
#include "operations/admin/remaining_copies.hpp"
#include "operations/admin/workflows.hpp"
#include "operations/sql/bulk_actions.hpp"

#include <rowq/internal/text.hpp>

#include <fmt/format.h>

#include <map>
#include <set>

namespace rowq::detail::admin {

namespace {

struct JobToErase {
    Id id;
    std::string incarnation;
    bool is_newest = true; // no later job is known to have had its id

    // What is stored under its id without an incarnation belongs to the newest job.
    [[nodiscard]] bool owns(const std::string& stored) const {
        return stored.empty() ? is_newest : lifecycle::may_be_same_job(stored, incarnation);
    }
};

// Plans the statements that erase traces. Its functions read through `run`.
class TraceEraser {
public:
    using Run = query::RunCall;

    TraceEraser(const Target& target, const sql::ControlSql& control)
        : store_(target.connection, clock_at(target), {}, target.table),
          history_(control),
          windows_(control),
          workflows_(store_.statements()) {}

    // Has no entry for a job without traces.
    [[nodiscard]] std::map<Id, claim::Effects> plan(
        std::span<const JobToErase> jobs, const Run& run) const {
        std::map<Id, claim::Effects> all;
        std::map<std::string, std::vector<sql::Promise>> signals;
        for (const auto& one : promises(sql::select_all_signals(workflows_), run))
            signals[sql::owner::job_of(one.owner)].push_back(one);
        for (auto job : jobs) {
            auto& changes = all[job.id];
            const auto key = rowq::to_string(job.id);
            if (const auto last =
                    newest_record(sql::records_of_job(job.id, job.incarnation), run)) {
                changes.push_back(
                    store_.bound(history_.remove(sql::records_of_job(job.id, job.incarnation))));
                const auto last_of_id =
                    newest_record(sql::records_of_job(job.id), run).value_or(*last);
                job.is_newest &=
                    lifecycle::may_be_same_job(last_of_id.incarnation, job.incarnation);
            }
            add_workflow(job, signals[key], run, changes);
            if (job.is_newest) add_windows(run(db::make_call(windows_.of_job, {key})), changes);
        }
        std::erase_if(all, [](const auto& one) { return one.second.empty(); });
        return all;
    }

    // A window can outlast every other trace of its job.
    [[nodiscard]] claim::Effects plan_windows_of(const std::string& key, const Run& run) const {
        claim::Effects changes;
        add_windows(run(db::make_call(windows_.of_key, {key})), changes);
        return changes;
    }

private:
    [[nodiscard]] static std::vector<sql::Promise> promises(
        const sql::Statement& select, const Run& run) {
        return sql::WorkflowSql::read_promises(run(query::bind(select, {})));
    }

    [[nodiscard]] std::optional<RunRecord> newest_record(
        const sql::HistoryRange& range, const Run& run) const {
        const auto found =
            sql::HistorySql::read(run(query::bind(history_.select(range, {}, 1, false), {})));
        return found.empty() ? std::nullopt : std::optional(found.front().run);
    }

    void add_workflow(
        const JobToErase& job, std::vector<sql::Promise> signals, const Run& run,
        claim::Effects& changes) const {
        const auto& w = workflows_;
        const auto key = rowq::to_string(job.id);
        const auto owned_by = [&](std::string_view prefix, bool with_values) {
            return promises(
                sql::select_promises(w, workflow::Names{sql::owner::of(prefix, key)}, with_values),
                run);
        };
        auto records = owned_by(sql::owner::steps, false);
        std::ranges::move(signals, std::back_inserter(records));
        for (auto& record : records) {
            record.check_at = Timestamp::max(); // even if retention has just postponed it
            if (workflow::RecordKey::may_belong_to(record.name, job.incarnation))
                changes.push_back(store_.bound(sql::remove_promise(w, record)));
        }
        for (const auto& result : owned_by(sql::owner::job, true)) {
            if (job.owns(result.incarnation)) add_result(result, changes);
        }
        for (auto& wait : sql::WorkflowSql::read_waits(
                 run(query::bind(sql::waits_of(w, {&key, 1}, false), {})))) {
            wait.check_at = Timestamp::max();
            if (job.owns(wait.job_incarnation))
                changes.push_back(store_.bound(sql::remove_wait(w, wait)));
        }
    }

    // A result keeps its state, on which a job group and other jobs may depend.
    void add_result(sql::Promise result, claim::Effects& changes) const {
        if (!result.value || result.state == ResultState::deleted)
            return; // that error is rowq's own text
        result.value.reset();
        if (result.state == ResultState::done)
            result.value_error = "an operator has erased its result";
        changes.push_back(workflow::Store::insert(workflows_.resolve_promises, result));
    }

    void add_windows(const db::Result& windows, claim::Effects& changes) const {
        for (std::size_t i = 0; i < windows.rows(); ++i)
            changes.push_back(
                {windows_.erase, {windows.at(i, 0), windows.at(i, 1), std::int64_t{INT64_MAX}}});
    }

    workflow::Store store_;
    const sql::HistorySql history_;
    const sql::UniqueWindowSql windows_;
    const sql::WorkflowSql& workflows_;
};

class Erasure {
public:
    Erasure(const Source& source, EraseQuery query)
        : tables_(source.open()), query_(std::move(query)) {
        check_query();
        query_.ids = tables_.checked({.ids = query_.ids}).value_or(JobFilter{.ids = {}}).ids;
        control::Schema schema(target_.database, target_.table.name());
        if (schema.locate(sql::history_table) != control::TableAccess::missing)
            traces_.emplace(target_, schema.statements());
        else
            report_.notes.emplace_back(
                "the control tables are missing or hidden from this user, so only the jobs' rows were searched");
    }

    // The rows come first, so that a job which finishes meanwhile is found in the history.
    EraseReport run() && {
        erase_rows(tables_.view());
        // An id names one job. The history may have an earlier one under it.
        auto left = query_.ids.list();
        if (std::erase_if(left, [&](const Id& id) { return found_rows_.contains(id); }) > 0)
            query_.ids = std::move(left);
        if (traces_) erase_past_jobs();
        if (traces_ && target_.table.keyed()) erase_rules();
        if (traces_ && query_.search) list_remaining_copies();
        if (!target_.table.has(Role::queue)) report_.notes.emplace_back(dead_letter_advice);
        report_.erased.assign(erased_.begin(), erased_.end());
        for (const auto& [id, reason] : skipped_) report_.skipped.push_back({id, reason});
        return std::move(report_);
    }

private:
    static constexpr std::size_t jobs_per_transaction = 100;
    static constexpr const char* dead_letter_advice =
        "if the workers have a dead-letter table, describe it as a job table and erase there too";

    void check_query() const {
        const auto& table = target_.table;
        const std::array given{
            !query_.ids.is_any(), query_.key.has_value(), query_.search.has_value()};
        if (std::ranges::count(given, true) != 1)
            throw tables_.invalid(
                "name the jobs to erase in one way: by ids, by a key or by a search");
        for (const auto& text : {query_.key, query_.search}) {
            if (text && (text->empty() || !is_text_id(*text)))
                throw tables_.invalid(
                    "a key or a search must be UTF-8 text without zero bytes, and not empty");
        }
        if (query_.key && !table.keyed() && !table.has(Role::unique_key))
            throw tables_.invalid("the table has no partition key or unique key: erase by ids");
        if (query_.search && !table.has(Role::payload))
            throw tables_.invalid("the table has no payload column: erase by ids");
        // A hidden job would seem to be gone, and would lose the steps that it still needs.
        if (const auto policies = own_row_security(target_); !policies.empty())
            throw tables_.invalid(policies + "; erase as a user who sees all jobs");
    }

    [[nodiscard]] std::vector<transition::StoredJob> rows_of(
        const sql::JobView& view, std::span<const Id> ids) const {
        return transition::read_stored_jobs(
            view.t, tables_.read(sql::select_listed_jobs(view, ids)));
    }

    // Citus refuses the functions of a search in a DELETE. The job is locked by then, so a unique id
    // is enough to name it.
    [[nodiscard]] bool deletes_by_id_alone() const {
        return query_.search &&
               preflight::is_in_distributed_schema(target_.database, target_.table) &&
               !preflight::read_catalog(target_.database, target_.table).ids_may_repeat;
    }

    void erase_rows(const sql::JobView& view) {
        const auto statements = sql::erase_statements(view, query_, deletes_by_id_alone());
        query::Inputs inputs{.now = target_.now};
        inputs.limit = jobs_per_transaction;
        for (query::Position last;; inputs.cursor = &last) {
            const auto& find = inputs.cursor == nullptr ? statements.find : statements.find_after;
            std::vector<Id> ids;
            for (const auto& value : read_(query::bind(find, inputs)).values) {
                if (auto id = query::decode_id(find, value)) ids.push_back(std::move(*id));
            }
            if (ids.empty()) return;
            erase_batch(view, statements, ids);
            last.id = ids.back();
        }
    }

    void erase_batch(
        const sql::JobView& view, const sql::BulkStatements& statements, std::span<const Id> ids) {
        auto left = rows_of(view, ids);
        for (const auto& row : left) found_rows_[row.id] = row.incarnation;
        if (query_.dry_run) {
            std::erase_if(
                left, [](const auto& row) { return row.state != lifecycle::State::running; });
        } else {
            transition::BatchTransition deletion{
                target_.database, view,     lifecycle::Event::remove, {},
                statements,       effects_, {.now = target_.now}};
            deletion.with_changed_jobs = [&](std::span<const Id> deleted, db::Transaction& in) {
                std::vector<JobToErase> jobs;
                for (const auto& id : deleted) jobs.push_back({id, found_rows_[id]});
                if (traces_) erase_traces(jobs, in);
            };
            ChangedKeys keys(tables_, true);
            keys.note(view.t, ids);
            db::retry_on_conflict(target_.database, [&] { return deletion.apply(ids); });
            keys.announce();
            left = rows_of(view, ids);
        }
        erased_.insert(ids.begin(), ids.end());
        for (const auto& row : left) {
            erased_.erase(row.id);
            skipped_[row.id] = "it is running or locked: wait for it or cancel it, and erase again";
        }
    }

    void erase_traces(std::span<const JobToErase> jobs, db::Transaction& in) {
        for (const auto& [id, changes] : traces_->plan(jobs, query::run_in(in))) {
            in.run(claim::effect_calls(changes));
            erased_.insert(id);
        }
    }

    // A pause or a limit is an operator's decision, and protects the key's later jobs too.
    void erase_rules() try {
        const auto shared = require_shared_state(target_.database, target_.table, "");
        if (!query_.dry_run && !erased_.empty()) shared.rules().forget_changed_keys();
        if (query_.key && !shared.rules().of_key(*query_.key).empty())
            report_.notes.emplace_back(
                "the key has a pause or a limit of its own, which names it until an hour after you end that");
    } catch (const Error& error) {
        if (!control::is_unavailable(error)) throw;
    }

    // Includes the jobs whose rows were found, because a worker may have deleted such a row first.
    void erase_past_jobs() {
        std::set<std::pair<Id, std::string>> found(found_rows_.begin(), found_rows_.end());
        for (const auto& id : query_.ids.list()) {
            const auto runs = read_history(target_, {.filter = {.job = id}, .limit = 1}).runs;
            found.emplace(id, runs.empty() ? "" : runs.front().incarnation);
        }
        if (query_.key || query_.search) search_history(found);
        for (auto next = found.begin(); next != found.end();) {
            std::vector<JobToErase> jobs;
            for (; next != found.end() && jobs.size() < jobs_per_transaction; ++next)
                jobs.push_back({next->first, next->second});
            erase_if_gone(std::move(jobs));
        }
        if (!query_.key) return;
        const auto changes = traces_->plan_windows_of(*query_.key, read_);
        if (changes.empty()) return;
        if (!query_.dry_run) target_.database.write(claim::effect_calls(changes));
        if (erased_.empty())
            report_.notes.emplace_back(
                "the key has a deduplication window, which an erasure removes");
    }

    void search_history(std::set<std::pair<Id, std::string>>& found) {
        const auto is_ascii = [](unsigned char byte) { return byte < 0x80; };
        if (query_.search && !std::ranges::all_of(*query_.search, is_ascii))
            report_.notes.emplace_back(
                "only the letters A to Z match in either case, so repeat the search for each other spelling");
        RunQuery search{.filter = {.key = query_.key, .search = query_.search}, .limit = 200};
        const auto spellings = spellings_in_json(sql::lower(query_.search.value_or("")));
        std::set<std::pair<Id, std::string>> mentions;
        bool has_cut_payloads = false;
        do {
            const auto page = read_history(target_, search);
            for (const auto& run : page.runs) {
                const auto payload = sql::lower(run.payload.value_or(""));
                const bool matches =
                    query_.key || std::ranges::any_of(spellings, [&](const std::string& one) {
                        return payload.find(one) != std::string::npos;
                    });
                (matches ? found : mentions).emplace(run.job, run.incarnation);
                if (matches && run.outcome == RunOutcome::dead) dead_jobs_.insert(run.job);
            }
            has_cut_payloads |= page.searched_cut_payloads;
            search.cursor = page.next_cursor;
        } while (!search.cursor.empty());
        for (const auto& job : mentions) {
            if (!found.contains(job))
                skipped_.try_emplace(
                    job.first,
                    "only its log or its error has the text: check the job, and erase it by its id");
        }
        if (has_cut_payloads)
            report_.notes.emplace_back(
                "the history has payloads that were cut or not kept, so the search may have missed finished jobs");
        if (std::ranges::any_of(
                history_settings(target_), [&](const auto& one) { return hides_jobs(one); }))
            report_.notes.emplace_back(
                "the history is off or keeps no contents for some queues, so the results and steps of their "
                "finished jobs may remain: erase those jobs by their ids");
        const RunQuery deletions{.filter = {.outcomes = {RunOutcome::deleted}}, .limit = 1};
        if (!read_history(target_, deletions).runs.empty())
            report_.notes.emplace_back(
                "the history has deleted jobs, which no key or search finds, so their steps and signals may "
                "remain: erase those jobs by their ids");
    }

    void list_remaining_copies() {
        auto copies = find_remaining_copies(tables_, query_.search.value());
        for (const auto& [id, part] : copies.jobs) {
            if (query_.dry_run && erased_.contains(id)) continue;
            skipped_.try_emplace(
                id,
                fmt::format("only {} has the text: check the job, and erase it by its id", part));
        }
        report_.remaining = std::move(copies.others);
        if (target_.table.has(Role::queue)) return;
        // Only a running worker or a result says which table that is.
        for (const auto& id : dead_jobs_) {
            const auto name = rowq::to_string(id);
            if (!found_rows_.contains(id) && !copies.dead_letters.contains(name))
                report_.remaining.push_back(fmt::format(
                    "job {} has died and left the table: {}", name, dead_letter_advice));
        }
    }

    // Whether a queue's history cannot lead the query to a finished job.
    [[nodiscard]] bool hides_jobs(const HistorySettings& queue) const {
        return queue.enabled != true || (query_.key && queue.payload_bytes == 0);
    }

    // A job that still has a row keeps its traces. Without its steps, it would repeat their work.
    void erase_if_gone(std::vector<JobToErase> jobs) {
        std::vector<Id> ids;
        for (const auto& job : jobs) {
            if (auto id = canonical_id(target_, job.id)) ids.push_back(std::move(*id));
        }
        for (const auto& row : rows_of(tables_.view(), ids)) {
            const auto spared = std::erase_if(jobs, [&](const JobToErase& job) {
                return job.id == row.id &&
                       lifecycle::may_be_same_job(job.incarnation, row.incarnation);
            });
            if (spared > 0 && !found_rows_.contains(row.id))
                skipped_[row.id] =
                    "a row with this id exists, but does not match: check that job, and erase it by its id";
            for (auto& job : jobs) job.is_newest &= job.id != row.id;
        }
        if (query_.dry_run) {
            for (const auto& job : traces_->plan(jobs, read_)) erased_.insert(job.first);
            return;
        }
        db::retry_on_conflict(target_.database, [&] {
            return target_.database.transact([&](db::Transaction& in) {
                erase_traces(jobs, in);
                return in.finish({});
            });
        });
    }

    const JobTables tables_;
    const Target& target_ = tables_.target();
    const transition::TransitionEffects effects_ = transition_effects(target_);
    const query::RunCall read_ = [this](const db::Call& call) {
        return std::move(read_unless_locked(target_.database, {&call, 1}).front());
    };
    EraseQuery query_;
    std::optional<TraceEraser> traces_;    // empty without control tables
    std::map<Id, std::string> found_rows_; // with their incarnations
    std::set<Id> erased_;
    std::set<Id> dead_jobs_;            // that match, by the history
    std::map<Id, std::string> skipped_; // with the reasons
    EraseReport report_;
};

} // namespace

EraseReport erase_jobs(const Source& source, const EraseQuery& query) {
    auto report = Erasure(source, query).run();
    // Removing a job can make another due: one that waits for it, or the next of its FIFO group.
    if (!query.dry_run && !report.erased.empty()) source.wake();
    return report;
}

} // namespace rowq::detail::admin
