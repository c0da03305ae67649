// Settlement effects: statements that commit in the transaction that ends a job.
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
};
using Effects = std::vector<Effect>;

// Appends the effects to `calls`, which then refer to them.
inline std::vector<db::Call> effect_calls(
    const Effects& effects, std::vector<db::Call> calls = {}) {
    for (const auto& effect : effects) calls.push_back({&effect.query, effect.parameters});
    return calls;
}

// How a job ends. `dead` includes dead letters. `cancelled` and `deleted` are an operator's actions.
enum class Ending : std::uint8_t { acked, dropped, dead, cancelled, deleted };

// A feature that has to record the end of jobs. Called on any thread, without I/O.
class EffectSource {
public:
    virtual ~EffectSource() = default;
    virtual void add_effects(const Id& job, Ending ending, Effects& effects) const noexcept = 0;
};
using EffectSources = std::vector<std::shared_ptr<const EffectSource>>;

} // namespace rowq::detail::claim
