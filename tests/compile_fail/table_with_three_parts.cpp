// expect: "db.app.jobs" ... the name of a table has at most two parts: schema.table
#include <rowq/rowq.hpp>

constexpr auto jobs = rowq::table("db.app.jobs").id("id");
