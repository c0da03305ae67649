// expect: a handler must have explicit parameter types, not auto
#include <rowq/rowq.hpp>

#include <string>

constexpr auto jobs = rowq::table("jobs").id("id", rowq::generated).payload("payload");

void subscribe(rowq::Broker& broker) {
    broker.subscribe(jobs, [](const auto&, const rowq::Delivery&) {});
}
