// expect: "order" ... a lock key and order by queue exclude each other: put the queue column into the key
#include <rowq/rowq.hpp>

constexpr auto jobs = rowq::table("jobs").id("id").queue("queue").lock_key("{queue}").order(
    rowq::Ordering::queue_relaxed);
