// expect: in row mode the partition key is part of the row
#include <rowq/rowq.hpp>

struct Transfer {
    long long id = 0;
    long long account = 0;
};

constexpr auto transfers =
    rowq::table<Transfer>("transfers").id("id", &Transfer::id).partition_key("account");
