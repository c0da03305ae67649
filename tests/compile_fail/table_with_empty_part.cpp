// expect: "app." ... a part of the name of the table is empty
#include <rowq/rowq.hpp>

constexpr auto jobs = rowq::table("app.").id("id");
