// expect: after the job, a handler may take only (const rowq::Delivery&), (rowq::Tx&), both in that order, or (rowq::Delivery&&)
#include <rowq/rowq.hpp>

#include <string>

constexpr auto jobs = rowq::table("jobs").id("id", rowq::generated).payload("payload");

void subscribe(rowq::Broker& broker) {
    broker.subscribe(jobs, [](const std::string&, rowq::Delivery&) {});
}
