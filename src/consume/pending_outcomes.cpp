#include "consume/pending_outcomes.hpp"

#include <functional>
#include <string_view>
#include <variant>

namespace rowq::detail::consume {

namespace {

struct HashColumnValue {
    template <class T>
    std::size_t operator()(const T& value) const {
        return std::hash<T>()(value);
    }
    std::size_t operator()(const Timestamp& time) const {
        return (*this)(time.time_since_epoch().count());
    }
    std::size_t operator()(const Bytes& bytes) const {
        return (*this)(std::string_view(reinterpret_cast<const char*>(bytes.data()), bytes.size()));
    }
};

} // namespace

std::size_t fingerprint_of(const Content& content) {
    const HashColumnValue hash;
    std::size_t result =
        content.row_json_hash ? *content.row_json_hash : std::visit(hash, content.payload);
    const auto mix = [&](std::size_t part) { result = result * 1'000'003 + part; };
    mix(hash(content.stamp));
    mix(hash(content.headers));
    mix(hash(content.queue));
    mix(hash(content.partition_key));
    for (const auto& value : content.row) mix(std::visit(hash, value));
    return result;
}

void PendingOutcomes::add(const Id& id, const Entry& entry) {
    const std::lock_guard lock(mutex_);
    entries_.insert_or_assign(id, entry);
    empty_ = false;
}

std::optional<PendingOutcomes::Entry> PendingOutcomes::take(const Id& id, std::size_t fingerprint) {
    const std::lock_guard lock(mutex_);
    const auto found = entries_.extract(id);
    empty_ = entries_.empty();
    if (!found || found.mapped().fingerprint != fingerprint) return std::nullopt;
    return found.mapped();
}

void PendingOutcomes::clear() {
    const std::lock_guard lock(mutex_);
    entries_.clear();
    empty_ = true;
}

} // namespace rowq::detail::consume
