// expect: "" ... a column needs a name
#include <rowq/rowq.hpp>

constexpr auto jobs = rowq::table("jobs").id("");
