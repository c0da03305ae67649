// expect: a name cannot hold a zero byte
#include <rowq/rowq.hpp>

constexpr auto jobs = rowq::table({"jo\0bs", 5}).id("id");
