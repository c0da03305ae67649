// expect: declare job_type as `static constexpr rowq::JobType`
#include <rowq/json.hpp>
#include <rowq/rowq.hpp>

struct Email {
    rowq::JobType job_type{.kind = "email"};
    int to = 0;
};
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE_WITH_DEFAULT(Email, to)

void push(const rowq::Publisher<>& publisher) { publisher.push(Email{}); }
