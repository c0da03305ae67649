// expect: a batch handler must take std::span<const T>
#include <rowq/rowq.hpp>

#include <span>
#include <string>

constexpr auto jobs = rowq::table("jobs").id("id", rowq::generated).payload("payload");

void subscribe(rowq::Broker& broker) {
    broker.subscribe(jobs, [](std::span<std::string>) {});
}
