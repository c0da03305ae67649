// expect: "k" ... choose one claim strategy: locked_until or lock_key
#include <rowq/rowq.hpp>

constexpr auto jobs = rowq::table("jobs").id("id").locked_until("lease").lock_key("k");
