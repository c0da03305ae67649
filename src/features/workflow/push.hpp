// What a push writes for jobs with a result, parents, a job group or a deadline.
#pragma once

#include "core/engine/publish/push_hooks.hpp"
#include "features/workflow/store.hpp"

#include <rowq/broker.hpp>

namespace rowq::detail::workflow {

// Writes the promises and waits of new jobs in the transaction that inserts them.
[[nodiscard]] PushEffects::Source push_effects(const std::shared_ptr<Store>& store);

// The same for those who push to any table of a broker, without a publisher. May outlive the broker.
using PushEffectsByTable = std::function<PushEffects::Source(const TableSpec&)>;
[[nodiscard]] PushEffectsByTable push_effects_of(BrokerCore& core);

} // namespace rowq::detail::workflow
