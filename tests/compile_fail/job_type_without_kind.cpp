// expect: a job_type needs a name: set .kind
#include <rowq/json.hpp>
#include <rowq/rowq.hpp>

struct Email {
    static constexpr rowq::JobType job_type{.queue = "email"};
    int to = 0;
};
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE_WITH_DEFAULT(Email, to)

void push(const rowq::Publisher<>& publisher) { publisher.push(Email{}); }
