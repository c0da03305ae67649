// expect: a name cannot hold a zero byte
#include <rowq/rowq.hpp>

constexpr auto jobs = rowq::table("jobs").id({"i\0d", 3});
