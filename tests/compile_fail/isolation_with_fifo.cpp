// expect: "isolation" ... with fifo, the isolation level is read_committed
#include <rowq/table.hpp>

constexpr auto jobs =
    rowq::table("jobs").id("id").queue("queue").fifo().isolation(rowq::Isolation::repeatable_read);
