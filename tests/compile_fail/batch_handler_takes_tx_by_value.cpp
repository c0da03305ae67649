// expect: after the jobs, a batch handler may take only
#include <rowq/rowq.hpp>

#include <span>
#include <string>

constexpr auto jobs = rowq::table("jobs").id("id", rowq::generated).payload("payload");

void subscribe(rowq::Broker& broker) {
    broker.subscribe(jobs, [](std::span<const std::string>, rowq::Tx) {});
}
