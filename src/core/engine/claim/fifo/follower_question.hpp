// The end of a job frees its FIFO group, so a claim must follow. But most groups have no further job. This question
// finds that out in the settlement's own transaction, for a fraction of a claim's cost.
#pragma once

#include "core/engine/claim/queue.hpp"

#include <optional>
#include <vector>

namespace rowq::detail::claim {

class FollowerQuestion {
public:
    // `queue` must outlive this object and its call.
    explicit FollowerQuestion(const Queue& queue) : queue_(queue), applies_(is_cheap_for(queue)) {}

    void add(const Queue& queue, const Content& job) {
        constexpr std::size_t max_keys = 8; // more jobs share the cost of their claim
        applies_ = applies_ && &queue == &queue_ && keys_.size() < max_keys;
        if (!applies_) return;
        auto key = sql::key_named(queue_.key_survey.value().key_type, queue_.group_of(job));
        applies_ = key.has_value();
        if (key) keys_.push_back(std::move(*key));
    }

    // Must follow the settlements. Empty if it does not apply to all these jobs.
    [[nodiscard]] std::optional<db::Call> call() const {
        if (!applies_) return std::nullopt;
        auto inputs = queue_.inputs();
        inputs.ids = sql::list_of_keys(queue_.dialect, keys_);
        inputs.limit = std::ssize(keys_);
        return query::bind(queue_.key_survey.value().listed_keys, inputs);
    }

    [[nodiscard]] static bool has_found(const db::Result& states) {
        for (std::size_t i = 0; i < states.rows(); ++i) {
            if (sql::read_key_state(states.at(i, 1))) return true;
        }
        return false;
    }

private:
    // At a higher isolation level, it would take locks.
    [[nodiscard]] static bool is_cheap_for(const Queue& queue) {
        return queue.table.ordered_by_key() && queue.key_survey && queue.had_key_index &&
               !(queue.table.isolation() > Isolation::read_committed);
    }

    const Queue& queue_;
    bool applies_;
    std::vector<Id> keys_;
};

} // namespace rowq::detail::claim
