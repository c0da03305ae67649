#include "dashboard/result_cache.hpp"

#include <algorithm>

namespace rowq::dashboard {

namespace {

using Lifetime = std::chrono::steady_clock::duration;

constexpr int lifetime_per_cost = 50;
constexpr Lifetime min_lifetime = std::chrono::seconds(1);
constexpr Lifetime max_lifetime = std::chrono::seconds(30);
constexpr std::size_t max_entries = 64;

} // namespace

std::string ResultCache::get(
    const std::string& key, bool refresh, const std::function<std::string()>& compute) {
    std::unique_lock lock(mutex_);
    const auto started = std::chrono::steady_clock::now();
    std::erase_if(entries_, [&](const auto& one) { return one.second->expires <= started; });
    const auto found = entries_.find(key);
    if (found != entries_.end() && !refresh) {
        const auto result = found->second->result;
        lock.unlock();
        return result.get();
    }

    std::promise<std::string> promise;
    const auto entry = std::make_shared<Entry>(Entry{promise.get_future()});
    if (found != entries_.end() || entries_.size() < max_entries) entries_[key] = entry;
    lock.unlock();
    auto expires = started;
    try {
        promise.set_value(compute());
        const auto now = std::chrono::steady_clock::now();
        expires = now + std::clamp((now - started) * lifetime_per_cost, min_lifetime, max_lifetime);
    } catch (...) {
        promise.set_exception(std::current_exception());
    }
    lock.lock();
    entry->expires = expires;
    lock.unlock();
    return entry->result.get();
}

void ResultCache::clear() {
    const std::lock_guard lock(mutex_);
    entries_.clear();
}

} // namespace rowq::dashboard
