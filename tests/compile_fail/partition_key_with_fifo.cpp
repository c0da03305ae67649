// expect: "fifo" ... a partition key and fifo exclude each other
#include <rowq/table.hpp>

constexpr auto jobs = rowq::table("jobs").id("id").queue("queue").partition_key("account").fifo();
