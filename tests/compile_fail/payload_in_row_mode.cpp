// expect: in row mode the handler takes the row, which has no payload
#include <rowq/rowq.hpp>

struct Transfer {
    long long id = 0;
};

constexpr auto transfers =
    rowq::table<Transfer>("transfers").id("id", &Transfer::id).payload("payload");
