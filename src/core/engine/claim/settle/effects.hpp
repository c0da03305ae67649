// Settlement effects: statements that commit in the transaction that settles a job.
//
// They follow the change of the job's row, and run only if that change found the row, so a worker
// that has lost its claim causes none. If one fails, so does the settlement. On a server, that costs the jobs
// of a commit one more round trip, unless Settler::commit_in_one_step() applies. They see what the
// transaction's isolation level shows, and may be sent again after a rollback.
#pragma once

#include "core/storage/db/query.hpp"

#include <rowq/value.hpp>

#include <cstdint>
#include <memory>
#include <vector>

namespace rowq::detail::claim {

struct Effect {
    db::Query query;
    db::Parameters parameters;
    // In place of `query`: an insert of 1, 2, 4, .. rows. Consecutive effects with the same one are
    // sent as few statements.
    std::shared_ptr<const std::vector<db::Query>> inserts = {};
    // The last parameter is a list, as bytes. Such effects are sent after the others. Those with the
    // same `inserts` and first parameter become one row, with their lists concatenated.
    bool joins_lists = false;
};
using Effects = std::vector<Effect>;

// Turns the effects of one transaction into few calls, which refer to the effects.
class EffectCalls {
public:
    explicit EffectCalls(std::vector<db::Call> earlier = {}) noexcept
        : calls_(std::move(earlier)) {}

    void add(std::span<const Effect> effects);
    [[nodiscard]] std::vector<db::Call> finish() &&;

private:
    void add_row(const Effect& effect);
    void add_list(const Effect& effect);

    std::vector<db::Call> calls_, lists_;
};

// Appends the effects to `calls`, which then refer to them.
[[nodiscard]] std::vector<db::Call> effect_calls(
    std::span<const Effect> effects, std::vector<db::Call> calls = {});

} // namespace rowq::detail::claim
