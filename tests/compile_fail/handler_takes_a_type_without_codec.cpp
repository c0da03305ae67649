// expect: no codec for this type
#include <rowq/rowq.hpp>

#include <string>

constexpr auto jobs = rowq::table("jobs").id("id", rowq::generated).payload("payload");

void subscribe(rowq::Broker& broker) {
    broker.subscribe(jobs, [](const rowq::Outcome&) {});
}
