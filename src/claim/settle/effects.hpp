// Settlement effects: statements that commit in the transaction that ends or parks a job.
//
// They follow the change of the job's row, and run only if that change found the row, so a worker
// that has lost its claim causes none. If one fails, so does the settlement. The effects of all jobs
// in a commit share one more round trip; a commit without effects takes none. They see what the
// transaction's isolation level shows, and may be sent again after a rollback.
#pragma once

#include "db/query.hpp"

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
};
using Effects = std::vector<Effect>;

// Appends the effects to `calls`, which then refer to them.
[[nodiscard]] std::vector<db::Call> effect_calls(
    std::span<const Effect> effects, std::vector<db::Call> calls = {});

// How a job ends. `dead` includes dead letters. `cancelled` and `deleted` are an operator's actions.
enum class Ending : std::uint8_t { acked, dropped, dead, cancelled, deleted };

} // namespace rowq::detail::claim
