// Finds out, without rowq, when each node accepts writes.
#pragma once

#include "cluster.hpp"

#include <cstdint>
#include <mutex>
#include <thread>
#include <vector>

namespace rowq::test::clusters {

// Tries to write to every node ten times a second. Times are those of monotonic_ns(). The
// destructor blocks while a node is frozen.
class WriteProbe {
public:
    struct Write {
        int node = 0;
        std::int64_t sent = 0;
        std::int64_t committed = 0;
    };

    // Node 1 must accept writes.
    explicit WriteProbe(const Cluster& cluster);

    // Waits for the first write that was sent after `since` to a node other than `except`. Throws
    // if there is none within two minutes.
    [[nodiscard]] Write first_write(std::int64_t since, int except = 0) const;

private:
    void probe(const Cluster& cluster, int node, const std::stop_token& stop);

    mutable std::mutex mutex_;
    std::vector<Write> writes_;
    std::vector<std::jthread> threads_;
};

} // namespace rowq::test::clusters
