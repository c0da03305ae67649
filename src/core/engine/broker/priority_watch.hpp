// Keeps the CrowdedPriorities of a table up to date, on the databases that need them.
#pragma once

#include "core/engine/consume/loops/consumer.hpp"
#include "core/engine/notify/table_poll.hpp"

#include <vector>

namespace rowq::detail::broker {

// A service. While it finds nothing new, its question goes along with the table's poll.
class PriorityWatch {
public:
    // `consumers` are those of one table, and must outlive this object.
    PriorityWatch(
        const runtime::Runtime& runtime, std::shared_ptr<notify::TablePoll> poll,
        std::vector<consume::Consumer*> consumers);

    [[nodiscard]] runtime::Service& service() noexcept { return service_; }

private:
    [[nodiscard]] runtime::Time step();

    const std::vector<consume::Consumer*> consumers_;
    notify::PolledRead unlisted_;
    runtime::Service service_;
};

} // namespace rowq::detail::broker
