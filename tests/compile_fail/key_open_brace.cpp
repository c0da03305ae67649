// expect: "k-{a" ... the lock key leaves a brace open
#include <rowq/rowq.hpp>

constexpr auto jobs = rowq::table("jobs").id("id").lock_key("k-{a");
