#include "core/engine/claim/keys/excluded_keys.hpp"

#include <algorithm>

namespace rowq::detail::claim {

void ExcludedKeys::set_collation(sql::Collation collation) {
    const std::lock_guard lock(mutex_);
    collation_ = collation;
}

void ExcludedKeys::set(Reason reason, const std::string& key, Time until) {
    const std::lock_guard lock(mutex_);
    const auto name = collation_.folded(key);
    if (until == Time{} && !keys_.contains(name)) return;
    change(reason, name, keys_.try_emplace(name, Entry{key}).first->second.ends, until);
    size_ = keys_.size();
}

void ExcludedKeys::clear(Reason reason) {
    const std::lock_guard lock(mutex_);
    for (auto& [key, entry] : keys_) change(reason, key, entry.ends, {});
}

void ExcludedKeys::change(Reason reason, const std::string& key, Ends& ends, Time until) {
    by_end_.erase({std::ranges::max(ends), key});
    ends.at(static_cast<std::size_t>(reason)) = until;
    by_end_.emplace(std::ranges::max(ends), key);
}

bool ExcludedKeys::contains(const std::string& key, Time now) const {
    return contains(Reason::pause, key, now) || contains(Reason::gate, key, now);
}

bool ExcludedKeys::contains(Reason reason, const std::string& key, Time now) const {
    if (size_ == 0) return false;
    const std::lock_guard lock(mutex_);
    const auto found = keys_.find(collation_.folded(key));
    return found != keys_.end() && found->second.ends.at(static_cast<std::size_t>(reason)) > now;
}

std::vector<std::string> ExcludedKeys::names() const {
    std::vector<std::string> all;
    if (size_ == 0) return all;
    const std::lock_guard lock(mutex_);
    for (const auto& [key, entry] : keys_) all.push_back(entry.spelling);
    return all;
}

ExcludedKeys::Time ExcludedKeys::next_end() const {
    if (size_ == 0) return runtime::never;
    const std::lock_guard lock(mutex_);
    return by_end_.empty() ? runtime::never : by_end_.begin()->first;
}

std::vector<std::string> ExcludedKeys::take_ended(Time now) {
    std::vector<std::string> ended;
    if (size_ == 0) return ended;
    const std::lock_guard lock(mutex_);
    while (!by_end_.empty() && by_end_.begin()->first <= now) {
        ended.push_back(std::move(keys_.extract(by_end_.begin()->second).mapped().spelling));
        by_end_.erase(by_end_.begin());
    }
    size_ = keys_.size();
    return ended;
}

} // namespace rowq::detail::claim
