// expect: the member belongs to another type
#include <rowq/rowq.hpp>

struct Transfer {
    long long id = 0;
};
struct Other {
    long long cents = 0;
};

constexpr auto transfers =
    rowq::table<Transfer>("transfers").id("id", &Transfer::id).column("cents", &Other::cents);
