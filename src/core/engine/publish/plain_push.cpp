#include "core/engine/publish/plain_push.hpp"

#include <utility>

namespace rowq::detail {

PlainPush::PlainPush(
    Inserts& inserts, std::size_t count, PushEffects* effects, PublisherCore::IdSink sink)
    : inserts_(inserts), count_(count), effects_(effects), sink_(std::move(sink)) {}

void PlainPush::run(db::Transaction& transaction, Commit commit) {
    inserted_ = 0;
    if (!has_first_chunk_) chunk_ = inserts_.chunk(encoded_ = 0, count_);
    const auto write = [&](const claim::Effects& effects) {
        if (!effects.empty()) transaction.run(claim::effect_calls(effects));
    };
    while (encoded_ < count_) {
        has_first_chunk_ = false;
        write(take_ids(transaction, transaction.run(std::exchange(chunk_.calls, {}))));
        chunk_ = inserts_.chunk(encoded_, count_);
    }
    const auto effects = take_ids(
        transaction, commit == Commit::with_insert ? transaction.finish(chunk_.calls)
                                                   : transaction.run(chunk_.calls));
    if (commit == Commit::by_caller) write(effects);
    if (commit == Commit::after_ids) transaction.finish(claim::effect_calls(effects));
}

claim::Effects PlainPush::take_ids(db::Transaction& transaction, const db::Results& results) {
    std::vector<PushEffects::Job> jobs;
    for (std::size_t i = 0; i < chunk_.rows.size(); ++i) {
        for (const auto& id : inserts_.ids(chunk_.rows[i], results[i])) {
            if (effects_ != nullptr) jobs.push_back({inserted_, id});
            sink_(inserted_++, id);
        }
    }
    return effects_ != nullptr ? effects_->effects_for(transaction, jobs) : claim::Effects();
}

} // namespace rowq::detail
