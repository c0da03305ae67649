// expect: "id" ... the column is named twice
#include <rowq/rowq.hpp>

constexpr auto jobs = rowq::table("jobs").id("id").queue("id");
