// expect: in row mode the id must be bound to a member of the row
#include <rowq/rowq.hpp>

struct Transfer {
    long long id = 0;
    long long cents = 0;
};

constexpr auto transfers = rowq::table<Transfer>("transfers").id("id");
