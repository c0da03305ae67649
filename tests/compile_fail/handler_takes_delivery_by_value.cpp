// expect: a handler must not take rowq::Delivery by value ... const rowq::Delivery& ... rowq::Delivery&&
#include <rowq/rowq.hpp>

#include <string>

constexpr auto jobs = rowq::table("jobs").id("id", rowq::generated).payload("payload");

void subscribe(rowq::Broker& broker) {
    broker.subscribe(jobs, [](const std::string&, rowq::Delivery) {});
}
