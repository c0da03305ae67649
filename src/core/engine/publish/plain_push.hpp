// Inserts jobs without unique keys, and writes their effects. The jobs of a push may not fit in memory,
// so they are encoded and sent chunk by chunk. Publishers and schedules supply the transaction.
#pragma once

#include "core/engine/publish/push_hooks.hpp"

namespace rowq::detail {

class PlainPush {
public:
    enum class Commit : std::uint8_t {
        by_caller,   // the transaction stays open
        after_ids,   // an error from reading the ids still undoes the push
        with_insert, // saves a round trip; only for a push without effects
    };

    // Encodes the first chunk, which is usually the only one, so that the transaction need not wait for
    // that. `inserts` and `effects`, which may be null, must outlive this object.
    PlainPush(
        Inserts& inserts, std::size_t count, PushEffects* effects, PublisherCore::IdSink sink);

    // May be called again after a rollback. The sink's indexes then restart at 0.
    void run(db::Transaction& transaction, Commit commit);

private:
    // Passes the ids of the chunk to the sink, and returns the effects of its jobs.
    [[nodiscard]] claim::Effects take_ids(db::Transaction& transaction, const db::Results& results);

    Inserts& inserts_;
    const std::size_t count_;
    PushEffects* const effects_;
    const PublisherCore::IdSink sink_;
    std::size_t encoded_ = 0, inserted_ = 0; // numbers of jobs
    Inserts::Chunk chunk_ = inserts_.chunk(encoded_, count_);
    bool has_first_chunk_ = true;
};

} // namespace rowq::detail
