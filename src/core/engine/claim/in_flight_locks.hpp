// Tracks a subscription's in-flight jobs by the number of their advisory lock or file lock.
#pragma once

#include "core/engine/claim/claim_cursor.hpp"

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

// Claims skip jobs whose key is locked, so the claim cursor moves past them. When such a key is
// released, this class makes the cursor rescan from the head to find them. Thread safe.
class InFlightLocks {
public:
    explicit InFlightLocks(SharedClaimCursor& cursor) : cursor_(cursor) {}

    // Keeps a job registered until destruction. Converts to false if it registers no job.
    class Entry {
    public:
        Entry() = default;
        Entry(InFlightLocks& locks, std::uint64_t number) noexcept
            : in_flight_(&locks), number_(number) {}
        Entry(Entry&& other) noexcept
            : in_flight_(std::exchange(other.in_flight_, nullptr)), number_(other.number_) {}
        Entry& operator=(Entry&& other) noexcept {
            std::swap(in_flight_, other.in_flight_);
            std::swap(number_, other.number_);
            return *this;
        }
        ~Entry() { leave(); }
        void leave() noexcept {
            if (auto* const locks = std::exchange(in_flight_, nullptr)) locks->leave(number_);
        }
        [[nodiscard]] explicit operator bool() const noexcept { return in_flight_ != nullptr; }

    private:
        InFlightLocks* in_flight_ = nullptr;
        std::uint64_t number_ = 0;
    };

    // Registers a job. If the lock is already registered, returns an empty Entry and sets `waits`
    // to whether a different job holds it.
    [[nodiscard]] Entry enter(std::uint64_t number, const Id& row, bool& waits) {
        const std::lock_guard lock(mutex_);
        if (const auto position = rows_.find(number); position != rows_.end()) {
            waits = position->second != row;
            if (waits) awaited_.insert(number);
            return {};
        }
        rows_.emplace(number, row);
        return {*this, number};
    }

    // Records that a claim skipped a job that needs this lock.
    void await(std::uint64_t number) {
        const std::lock_guard lock(mutex_);
        if (rows_.contains(number))
            awaited_.insert(number);
        else
            cursor_.request_rescan(); // the lock has already been released
    }

    // Counts the releases of locks that skipped jobs were waiting for.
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
        cursor_.request_rescan();
        ++freed_;
    }

    SharedClaimCursor& cursor_;
    std::atomic<std::size_t> freed_ = 0;
    std::mutex mutex_;
    std::pmr::unsynchronized_pool_resource entries_; // avoids a heap allocation per job
    std::pmr::unordered_map<std::uint64_t, Id> rows_{&entries_};
    std::unordered_set<std::uint64_t> awaited_;
};

} // namespace rowq::detail::claim
