// expect: no member named
#include <rowq/table.hpp>

constexpr auto jobs = rowq::table("jobs").queue("queue").id("id");
