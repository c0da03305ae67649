// expect: a handler must return rowq::Outcome, void, or a result
#include <rowq/broker.hpp>

#include <string>

constexpr auto jobs = rowq::table("jobs").id("id", rowq::generated).payload("payload");

void subscribe(rowq::Broker& broker) {
    broker.subscribe(jobs, [](const std::string&) { return 1; });
}
