// Enumerates the statements of a plan.
#include "core/storage/sql/claims/plan.hpp"

#include <type_traits>
#include <utility>

namespace rowq::detail::sql {

namespace {

struct StatementList {
    using Name = std::string_view;
    std::vector<NamedStatement> all;

    template <class... Parts>
    void add_all(Name name, const Parts&... parts) {
        (add(name, parts), ...);
    }

    void add(Name name, const Statement& statement) { all.push_back({name, &statement}); }
    void add(Name name, const std::vector<Statement>& steps) {
        for (const auto& step : steps) add(name, step);
    }
    template <class Part>
    void add(Name name, const std::optional<Part>& part) {
        if (part) add(name, *part);
    }
    template <class... Parts>
    void add(Name name, const std::variant<Parts...>& choice) {
        std::visit(
            [&]<class Part>(const Part& part) {
                if constexpr (!std::is_empty_v<Part>) this->add(name, part);
            },
            choice);
    }

    void add(Name n, const ClaimQuery& p) { add_all(n, p.setup, p.from_head, p.after_cursor); }
    void add(Name n, const CandidateScan& p) {
        add_all(n, p.from_head, p.after_cursor, p.next_priority);
    }
    void add(Name n, const RecursiveFifoGroupScan& p) {
        add_all(n, p.from_first, p.after_fifo_group, p.listed);
    }
    void add(Name n, const PagedFifoGroupScan& p) { add_all(n, p.page, p.last_of_page, p.listed); }
    void add(Name n, const SequencePlan& p) { add_all(n, p.setup, p.first_jobs, p.lease); }
    void add(Name n, const LeasePlan& p) {
        add_all(n, p.candidates, p.method, p.fifo_groups, p.requeue_expired);
    }
    void add(Name n, const LeasePlan::UpdateReturning& p) { add(n, p.claim); }
    void add(Name n, const LeasePlan::SelectUpdate& p) { add_all(n, p.setup, p.update); }
    void add(Name n, const LeasePlan::SelectUpdateRead& p) {
        add_all(n, p.setup, p.update, p.read_jobs, p.lock_heads, p.lock_listed_heads);
    }
    void add(Name n, const LeasePlan::RenewReturning& p) { add(n, p.update); }
    void add(Name n, const LeasePlan::LockThenRenew& p) {
        add_all(n, p.lock_rows, p.update, p.read_tokens);
    }
    void add(Name n, const LeasePlan::Guard& p) { add_all(n, p.lock, p.unlock, p.limit_idle_time); }
    void add(Name n, const RowLockPlan& p) { add_all(n, p.claim, p.method, p.fifo_groups); }
    void add(Name n, const RowLockPlan::FindThenLock& p) { add(n, p.lock_by_id); }
    void add(Name n, const AdvisoryPlan& p) { add_all(n, p.claim, p.method, p.two_steps); }
    void add(Name n, const AdvisoryPlan::FilterFreeKeys& p) {
        add_all(n, p.count_candidates, p.claim_after, p.count_after);
    }
    void add(Name n, const AdvisoryPlan::TwoSteps& p) { add_all(n, p.lock, p.count_attempt); }
    void add(Name n, const FileLockPlan& p) {
        add_all(n, p.candidates, p.fifo_groups, p.recheck, p.count_attempts);
    }
    void add(Name n, const SettlementPlan::ByList& p) {
        add_all(n, p.ack, p.lock_rows, p.ack_or_fail, p.lock_or_fail);
    }
};

} // namespace

std::vector<NamedStatement> list_statements(const QueuePlan& plan) {
    const auto& [claim, settlement, inspection, custom, due_ids, two_phase_commit, sequences, probe] =
        plan;
    StatementList list;
    list.add_all("claim", claim, sequences);
    list.add_all("ack", settlement.ack, settlement.batching, settlement.ack_locked);
    list.add("retry", settlement.retry);
    list.add("retry_after", settlement.retry_after);
    list.add_all("release", settlement.release, settlement.release_later);
    list.add("dead letter", settlement.dead_letter);
    list.add("inspecting a row", inspection.find_row);
    if (const auto* lease = std::get_if<LeasePlan>(&claim))
        list.add_all("renew", lease->renewal, lease->guard);
    list.add_all("polling for due jobs", inspection.due_queues, inspection.due_queues_of_any_kind);
    if (probe) list.add("probing the head of the queue", probe->first_due);
    list.add("finding crowded priorities", inspection.crowded_priorities);
    list.add("finding unfinished jobs", inspection.unfinished);
    list.add("finding invalid ids", inspection.invalid_ids);
    list.add("finding blocked FIFO groups", inspection.dead_heads);
    list.add("requiring a two-phase commit", two_phase_commit);
    if (const auto* keys = std::get_if<AdvisoryPlan>(&claim))
        list.add_all("unlock", keys->unlock, keys->unlock_all);
    list.add("renew", custom.renew);
    list.add("fetch", custom.fetch);
    list.add("the custom claim", custom.claim);
    list.add("batch_wait", due_ids);
    for (const auto& each : custom.settlements) list.add("a custom settlement", each);
    list.add("restarting the attempts after a custom ack", custom.restart_attempts);
    return std::move(list.all);
}

std::vector<NamedStatement> list_statements(const KeyPlans& plans) {
    const auto& [front, first_page, next_page, null_is_due, key_is_due] = plans.search;
    StatementList list;
    list.add_all("claiming by partition key", plans.one_key, plans.null_key, plans.other_keys);
    list.add_all("finding partition keys", front, first_page, next_page, null_is_due, key_is_due);
    return std::move(list.all);
}

void replace_texts(const std::vector<NamedStatement>& to, const std::vector<NamedStatement>& from) {
    for (std::size_t i = 0; i < from.size(); ++i)
        to.at(i).statement->replace_text(*from[i].statement);
}

void replace_texts(const QueuePlan& plan, const QueuePlan& regenerated) {
    replace_texts(list_statements(plan), list_statements(regenerated));
}

void replace_texts(const KeyPlans& plans, const KeyPlans& regenerated) {
    replace_texts(list_statements(plans), list_statements(regenerated));
}

} // namespace rowq::detail::sql
