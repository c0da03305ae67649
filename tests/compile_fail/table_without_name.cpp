// expect: "" ... a table needs a name
#include <rowq/rowq.hpp>

constexpr auto jobs = rowq::table("").id("id");
