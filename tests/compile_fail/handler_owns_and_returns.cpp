// expect: a handler that takes rowq::Delivery&& must settle it and return void
#include <rowq/rowq.hpp>

#include <string>

constexpr auto jobs = rowq::table("jobs").id("id", rowq::generated).payload("payload");

void subscribe(rowq::Broker& broker) {
    broker.subscribe(jobs, [](const std::string&, rowq::Delivery&&) { return rowq::ack(); });
}
