// expect: "b" ... the lock key is given twice
#include <rowq/rowq.hpp>

constexpr auto jobs = rowq::table("jobs").id("id").lock_key("a").lock_key("b");
