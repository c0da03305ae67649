// expect: no codec for this type: define its JSON conversion
#include <rowq/json.hpp>
#include <rowq/rowq.hpp>

struct Email {
    static constexpr rowq::JobType job_type{.kind = "email"};
    int to = 0;
};

void subscribe(rowq::Broker& broker, const rowq::AnyTable& jobs) {
    broker.subscribe(jobs, [](const Email&) {});
}
