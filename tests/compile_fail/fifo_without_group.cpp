// expect: "fifo" ... fifo requires a queue column: declare it first
#include <rowq/table.hpp>

constexpr auto jobs = rowq::table("jobs").id("id").fifo();
