// Divides the history's space among queues, so that a busy one cannot push out the records of a quiet one.
//
// All queues get the same limit, the highest at which the history fits. Within that limit, the successful runs of
// a queue get what its other records leave. No I/O.
#pragma once

#include <cstdint>
#include <map>
#include <string>

namespace rowq::detail::history {

class QueueShares {
public:
    // The bytes of a queue's successful runs, or of its other records. At first they are 0.
    [[nodiscard]] std::int64_t& bytes_of(const std::string& queue, bool succeeded);
    [[nodiscard]] std::int64_t total() const;

    // Turns the bytes that each queue has into the bytes that it may keep.
    void allot(std::int64_t space);

private:
    struct Share {
        std::int64_t successes = 0, others = 0;
    };
    // A table of FIFO groups can have a queue for each job. Those beyond this number count as one.
    static constexpr std::size_t max_queues = 1'000;

    std::map<std::string, Share> shares_;
    Share unlisted_ = {0, 0}; // what a queue starts with; its first record may commit after allot()
};

} // namespace rowq::detail::history
