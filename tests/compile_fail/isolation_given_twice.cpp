// expect: "isolation" ... the isolation level is given twice
#include <rowq/rowq.hpp>

constexpr auto jobs = rowq::table("jobs")
                          .id("id")
                          .isolation(rowq::Isolation::serializable)
                          .isolation(rowq::Isolation::read_committed);
