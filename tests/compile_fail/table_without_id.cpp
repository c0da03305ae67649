// expect: no member named
#include <rowq/rowq.hpp>

constexpr auto jobs = rowq::table("jobs").queue("queue").id("id");
