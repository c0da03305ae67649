// expect: no codec for this type: include <rowq/json.hpp>
#include <rowq/rowq.hpp>

struct Email {
    static constexpr rowq::JobType job_type{.kind = "email"};
    int to = 0;
};

void push(const rowq::Publisher<>& publisher) { publisher.push(Email{}); }
