// expect: "" ... a lock key cannot be empty
#include <rowq/table.hpp>

constexpr auto jobs = rowq::table("jobs").id("id").lock_key("");
