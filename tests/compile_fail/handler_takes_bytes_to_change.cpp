// expect: no codec for this type
#include <rowq/rowq.hpp>

#include <span>

constexpr auto jobs = rowq::table("jobs").id("id", rowq::generated).payload("payload");

void subscribe(rowq::Broker& broker) {
    broker.subscribe(jobs, [](std::span<std::byte>) {});
}
