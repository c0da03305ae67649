// Jobs that were claimed together run in claim order.
#include "support/matrix.hpp"

#include <algorithm>
#include <cstdint>
#include <vector>

namespace rowq::test { namespace {

class ClaimOrder : public QueueTest {};

ROWQ_CASES(ClaimOrder, cases_of(ClaimStrategy::lease));

TEST_P(ClaimOrder, is_kept_between_rows_of_different_partition_keys) {
    constexpr int rows = 30;
    for (int id = 1; id <= rows; ++id) add({.id = id, .account = id % 3 == 0 ? "rare" : "common"});
    std::vector<std::int64_t> started;
    Broker broker = this->broker();
    broker
        .subscribe(
            jobs({.partition_key = true}), "q",
            [&](const std::string&, const Delivery& delivery) {
                started.push_back(std::get<std::int64_t>(delivery.id()));
            })
        .workers(1)
        .max_in_flight(rows)
        .drain();
    broker.run();
    EXPECT_EQ(started.size(), static_cast<std::size_t>(rows)) << recorder->troubles();
    EXPECT_TRUE(std::ranges::is_sorted(started)) << testing::PrintToString(started);
}

}} // namespace rowq::test
