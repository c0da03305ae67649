// expect: "" ... a lock key cannot be empty
#include <rowq/rowq.hpp>

constexpr auto jobs = rowq::table("jobs").id("id").lock_key("");
