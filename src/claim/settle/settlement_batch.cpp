#include "claim/settle/settlement_batch.hpp"

#include "claim/custom_statements.hpp"

#include <algorithm>
#include <iterator>
#include <set>
#include <utility>

namespace rowq::detail::claim {

void SettlementBatch::clear() noexcept {
    count_ = 0;
    singles_.clear();
    acks_.clear();
    calls_.clear();
}

void SettlementBatch::add(
    std::size_t number, const Queue& queue, const Content& content, const Settlement& settlement,
    Timestamp token) {
    ++count_;
    const bool ack =
        !settlement.unstarted && !settlement.change &&
        custom_settlement(queue, settlement) == nullptr &&
        (settlement.kind == Outcome::Kind::ack || settlement.kind == Outcome::Kind::drop);
    const auto* by_list = std::get_if<sql::SettlementPlan::ByList>(&queue.plan.settlement.batching);
    if (!ack || by_list == nullptr) {
        auto calls = settlement_calls(queue, content, settlement, token);
        singles_.push_back({number, calls.size()});
        std::move(calls.begin(), calls.end(), std::back_inserter(calls_));
        return;
    }
    auto found = std::find_if(acks_.begin(), acks_.end(), [&](const Acks& acks) {
        if (acks.bucket != content.bucket) return false;
        return acks.queue == &queue ||
               std::ranges::equal(
                   acks.steps, by_list->ack, {}, &sql::Statement::query, &sql::Statement::query);
    });
    if (found == acks_.end())
        found = acks_.insert(acks_.end(), {&queue, by_list->ack, content.bucket, {}, {}, {}});
    found->numbers.push_back(number);
    found->ids.push_back(content.id);
    found->tokens.push_back(token);
}

std::span<const db::Call> SettlementBatch::calls() {
    for (const auto& acks : acks_) {
        auto inputs = acks.queue->inputs();
        inputs.bucket = acks.bucket;
        inputs.ids = acks.queue->dialect.list_of(acks.ids);
        inputs.tokens = acks.queue->dialect.list_of(
            acks.ids, acks.tokens, acks.queue->table.time(Role::locked_until));
        for (const auto& step : acks.steps) calls_.push_back(query::bind(step, inputs));
    }
    return calls_;
}

std::vector<bool> SettlementBatch::changed(db::Results results) const {
    std::vector<bool> changed(count_, true);
    std::size_t call = 0;
    for (const auto& single : singles_) {
        if (single.calls > 0) changed[single.number] = results.at(call).affected > 0;
        call += single.calls;
    }
    for (const auto& acks : acks_) {
        auto& result = results.at(call);
        call += acks.steps.size();
        const bool all = result.rows() == 1 && std::holds_alternative<Null>(result.at(0, 0));
        if (all || result.rows() == acks.ids.size()) continue;
        // Match the token too: the batch may also contain an ack from an older lease on the row.
        std::set<std::pair<Id, Timestamp>> settled;
        for (std::size_t i = 0; i < result.rows(); ++i) {
            auto row = query::read_claimed(acks.steps.front(), result, i);
            settled.emplace(std::move(row.content.id), row.token.value());
        }
        for (std::size_t i = 0; i < acks.ids.size(); ++i)
            changed[acks.numbers[i]] = settled.contains({acks.ids[i], acks.tokens[i]});
    }
    return changed;
}

} // namespace rowq::detail::claim
