// Turns the stats of a table into a bounded number of series.
#pragma once

#include "operations/metrics/families.hpp"

#include <rowq/job_info.hpp>

#include <cstddef>
#include <set>
#include <string>
#include <string_view>

namespace rowq::detail::metrics {

// Chooses which queues get their own series. A queue keeps them for good, so that they show zero
// when it is empty, and so that short-lived queues cannot add series without end. Not thread safe.
class BacklogSeries {
public:
    BacklogSeries(std::string_view table, std::size_t max_queues)
        : table_(label_value(table)), free_slots_(max_queues) {}

    // Gives a queue its own series, regardless of the limit.
    void include(std::string_view queue) { queues_.insert(label_value(queue)); }

    void collect(const TableStats& stats, Families& families);

private:
    // Returns the value of the label `queue` under which a queue is reported.
    [[nodiscard]] std::string assign(std::string_view queue);

    std::string table_;
    std::size_t free_slots_;
    std::set<std::string> queues_; // label values
};

} // namespace rowq::detail::metrics
