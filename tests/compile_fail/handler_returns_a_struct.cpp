// expect: a handler must return void or a rowq::Outcome ... delivery.set_result(value)
#include <rowq/json.hpp>
#include <rowq/rowq.hpp>

#include <string>

struct Reply {
    int status = 0;
};
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(Reply, status)

constexpr auto jobs = rowq::table("jobs").id("id", rowq::generated).payload("payload");

void subscribe(rowq::Broker& broker) {
    broker.subscribe(jobs, [](const std::string&) { return Reply{500}; });
}
