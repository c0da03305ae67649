// expect: "order" ... order by queue requires a queue column: declare it first
#include <rowq/table.hpp>

constexpr auto jobs = rowq::table("jobs").id("id").order(rowq::Ordering::queue_relaxed);
