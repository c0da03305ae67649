// expect: a lock key cannot hold a zero byte
#include <rowq/rowq.hpp>

constexpr auto jobs = rowq::table("jobs").id("id").lock_key({"a\0b", 3});
