// expect: only row mode binds columns to members
#include <rowq/rowq.hpp>

struct Transfer {
    long long account = 0;
};

constexpr auto jobs =
    rowq::table("jobs").id("id").partition_key("account", &Transfer::account).payload("payload");
