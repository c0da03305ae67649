// The background work for the unique jobs of a table.
#pragma once

#include "core/engine/consume/loops/consumer.hpp"
#include "core/engine/notify/table_poll.hpp"
#include "features/unique/sql/unique_keys.hpp"

namespace rowq::detail::unique {

// A service that gives free keys to deferred jobs and deletes ended windows. It reads only the rows, so
// it does not matter how the existing job ended, and a late step only delays a job. While there is
// nothing to do, the table's poll asks for it, at a cost that does not grow with the number of queues.
class KeyUpkeep {
public:
    // `consumers` is not empty. They describe a unique key, and outlive this object.
    KeyUpkeep(
        const runtime::Runtime& runtime, const std::shared_ptr<notify::TablePoll>& poll,
        const std::vector<const consume::Consumer*>& consumers);
    ~KeyUpkeep();
    KeyUpkeep(const KeyUpkeep&) = delete;
    KeyUpkeep& operator=(const KeyUpkeep&) = delete;

    [[nodiscard]] runtime::Service& service() noexcept { return service_; }

private:
    using Time = runtime::Time;
    class DeferredJobs;

    [[nodiscard]] Time step(Time now);
    void find_deferred_jobs();
    [[nodiscard]] std::int64_t prune_windows(); // returns how many it has deleted

    const consume::Consumer& first_;
    const claim::Queue& queue_ = first_.queue();
    const db::RunOptions limits_ = queue_.database.lock_limits(std::chrono::milliseconds(250));
    const bool polls_itself_; // a subscription drains or polls often, and so wants its jobs sooner
    std::vector<std::unique_ptr<DeferredJobs>> queues_;
    std::optional<sql::UniqueWindowSql> windows_; // once their table has been found
    notify::PolledRead any_deferred_, any_ended_window_;
    Time next_own_poll_ = runtime::never;
    runtime::Service service_;
};

} // namespace rowq::detail::unique
