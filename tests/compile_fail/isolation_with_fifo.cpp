// expect: "isolation" ... fifo requires isolation level read_committed
#include <rowq/table.hpp>

constexpr auto jobs =
    rowq::table("jobs").id("id").queue("queue").fifo().isolation(rowq::Isolation::repeatable_read);
