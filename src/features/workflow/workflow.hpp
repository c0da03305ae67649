// How workflows plug into a broker and its publishers.
#pragma once

#include "core/engine/broker/broker_core.hpp"
#include "core/engine/publish/inserts.hpp"
#include "features/workflow/store.hpp"

namespace rowq::detail::workflow {

// Attaches a Run to the deliveries that need one, and runs a Resolver for each job table.
[[nodiscard]] std::unique_ptr<broker::Component> make_component(BrokerCore& core);

// Writes the promises and waits of new jobs in the transaction that inserts them.
[[nodiscard]] PushEffects::Source push_effects(const std::shared_ptr<Store>& store);

} // namespace rowq::detail::workflow
