// expect: only row mode binds columns to members
#include <rowq/rowq.hpp>

struct Transfer {
    long long id = 0;
    long long cents = 0;
};

constexpr auto transfers = rowq::table("transfers").id("id").column("cents", &Transfer::cents);
