#include "features/limits/own_limits.hpp"

namespace rowq::detail::limits {

std::vector<Limit> OwnLimits::update(std::span<const control::Rule> rules) {
    std::vector<Limit> changed;
    for (const auto& rule : rules) {
        if (!rule.is_limit() || rule.key.empty()) continue;
        const std::pair names{rule.queue, rule.key};
        auto& entry = entries_[names];
        auto& stored = rule.subject == control::Rule::Subject::limit ? entry.set : entry.declared;
        stored.reset();
        if (rule.is_in_effect() && (rule.concurrency || rule.rate))
            stored = Limit{rule.queue, false, rule.concurrency, rule.rate, rule.key};
        if (entry.set || entry.declared) {
            changed.push_back(entry.in_effect());
        } else {
            changed.push_back({.queue = rule.queue, .partition_key = rule.key});
            entries_.erase(names);
        }
    }
    return changed;
}

control::Rule rule_for(const Limit& limit, control::Rule::Subject subject, Timestamp now) {
    return {
        .subject = subject,
        .queue = limit.queue,
        .key = limit.partition_key.value(),
        .until = limit.concurrency || limit.rate ? control::Rule::forever : now,
        .concurrency = limit.concurrency,
        .rate = limit.rate};
}

} // namespace rowq::detail::limits
