// expect: "fifo" ... a lock key and fifo exclude each other: put the queue column into the key
#include <rowq/table.hpp>

constexpr auto jobs = rowq::table("jobs").id("id").queue("queue").lock_key("{queue}").fifo();
