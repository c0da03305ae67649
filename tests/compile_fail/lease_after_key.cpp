// expect: "lease" ... choose one claim strategy: locked_until or lock_key
#include <rowq/rowq.hpp>

constexpr auto jobs = rowq::table("jobs").id("id").lock_key("k").locked_until("lease");
