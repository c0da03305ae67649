// Builds what rowq writes to a job's failure columns.
#pragma once

#include "query/bind.hpp"
#include "sql/plan.hpp"
#include "table/description.hpp"

#include <memory>
#include <string_view>

namespace rowq::detail::query {

struct FailedAttempt {
    int attempt = 0; // 0: unknown
    Timestamp time;
    std::string_view message;
    std::string_view left_queue = {}; // the queue that the job leaves for a dead-letter queue
};

// Cleans and truncates the text, so that the table's columns can store it.
[[nodiscard]] std::shared_ptr<const Failure> failure_record(
    const Table& table, const sql::SettlementPlan::FailureLimits& limits,
    const FailedAttempt& failed);

} // namespace rowq::detail::query
