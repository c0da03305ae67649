// The rows of one subscription that are in work here, by the number of the lock or hold that keeps them.
#pragma once

#include "claim/shared_claim_cursor.hpp"

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <memory_resource>
#include <mutex>
#include <unordered_map>
#include <unordered_set>
#include <utility>
#include <vector>

namespace rowq::detail::claim {

// Rows of one key wait for each other: when the one in work has left, the next is looked for at the head, where it was passed over.
// Safe to use from any thread.
class InFlightLocks {
public:
    explicit InFlightLocks(SharedClaimCursor& starts) : cursor_(starts) {}

    // A row's place here, until it is destroyed. False: it has none.
    class Entry {
    public:
        Entry() = default;
        Entry(InFlightLocks& in_work, std::uint64_t number) noexcept
            : in_flight_(&in_work), number_(number) {}
        Entry(Entry&& other) noexcept
            : in_flight_(std::exchange(other.in_flight_, nullptr)), number_(other.number_) {}
        Entry& operator=(Entry&& other) noexcept {
            std::swap(in_flight_, other.in_flight_);
            std::swap(number_, other.number_);
            return *this;
        }
        ~Entry() { leave(); }
        void leave() noexcept {
            if (auto* const in_work = std::exchange(in_flight_, nullptr)) in_work->leave(number_);
        }
        [[nodiscard]] explicit operator bool() const noexcept { return in_flight_ != nullptr; }

    private:
        InFlightLocks* in_flight_ = nullptr;
        std::uint64_t number_ = 0;
    };

    // No place where the number has one already. waits: for another row.
    [[nodiscard]] Entry enter(std::uint64_t number, const Id& row, bool& waits) {
        const std::lock_guard lock(mutex_);
        if (const auto place = rows_.find(number); place != rows_.end()) {
            waits = place->second != row;
            if (waits) awaited_.insert(number);
            return {};
        }
        rows_.emplace(number, row);
        return {*this, number};
    }

    // A claim has passed over another row of this number.
    void await(std::uint64_t number) {
        const std::lock_guard lock(mutex_);
        if (rows_.contains(number))
            awaited_.insert(number);
        else
            cursor_.freed(); // it has left since
    }

    // How often a number has come free that others wait for.
    [[nodiscard]] std::size_t freed() const noexcept { return freed_; }

    [[nodiscard]] std::vector<std::pair<std::uint64_t, Id>> rows() {
        const std::lock_guard lock(mutex_);
        return {rows_.begin(), rows_.end()};
    }

private:
    void leave(std::uint64_t number) noexcept {
        const std::lock_guard lock(mutex_);
        rows_.erase(number);
        if (awaited_.erase(number) == 0) return;
        cursor_.freed();
        ++freed_;
    }

    SharedClaimCursor& cursor_;
    std::atomic<std::size_t> freed_ = 0;
    std::mutex mutex_;
    std::pmr::unsynchronized_pool_resource entries_; // they come and go with each message
    std::pmr::unordered_map<std::uint64_t, Id> rows_{&entries_};
    std::unordered_set<std::uint64_t> awaited_;
};

} // namespace rowq::detail::claim
