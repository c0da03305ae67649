// expect: "order" ... order by queue requires a queue column: declare it first
#include <rowq/rowq.hpp>

constexpr auto jobs = rowq::table("jobs").id("id").order(rowq::Ordering::queue_relaxed);
