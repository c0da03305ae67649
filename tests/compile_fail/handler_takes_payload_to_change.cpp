// expect: a handler's first parameter must be const T& or T
#include <rowq/rowq.hpp>

#include <string>

constexpr auto jobs = rowq::table("jobs").id("id", rowq::generated).payload("payload");

void subscribe(rowq::Broker& broker) {
    broker.subscribe(jobs, [](std::string&) {});
}
