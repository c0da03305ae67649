// expect: "b" ... the role is given twice: another column has it
#include <rowq/rowq.hpp>

constexpr auto jobs = rowq::table("jobs").id("id").queue("a").queue("b");
