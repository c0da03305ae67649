// Signals: messages to one job, which queue in order and are consumed once.
//
// The unconsumed signals of one job and name are the promises of one owner. A wait for that owner therefore ends
// exactly when there is a signal to consume, and needs no rule of its own. Consuming deletes the signal in the
// transaction that records the wait's answer. Retention keeps signals as long as their job's steps.
#pragma once

#include "features/workflow/store.hpp"

namespace rowq::detail::workflow {

class Call;

// `job` is the text of an id. Throws `invalid_config` for a bad name.
[[nodiscard]] std::string signal_owner(
    const Store& store, const std::string& job, std::string_view name);

// Returns the statements that queue a signal. Those with lower ordinals are consumed first.
[[nodiscard]] Effects queue_signal(
    Store& store, const std::string& signals, const std::string& incarnation, std::int64_t ordinal,
    std::string value);
// Queues a signal behind all that the transaction sees. `jobs` is where the job's state can be read: `in`, or null
// for any connection. Throws `not_found` unless the job may still run.
void send_signal(
    Store& store, db::Transaction& in, db::Transaction* jobs, const Id& job, std::string_view name,
    std::string_view value);

// Returns the oldest signal of an owner. Deletes those that were sent to an earlier job with the same id.
[[nodiscard]] std::optional<Promise> next_signal(
    Store& store, const std::string& signals, const std::string& incarnation);
// Records `answer` for the call. Returns false, and changes nothing, if the signal is gone.
[[nodiscard]] bool consume_signal(Call& call, const Promise& signal, std::string answer);

} // namespace rowq::detail::workflow
