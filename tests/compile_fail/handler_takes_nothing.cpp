// expect: a handler must take the job (const T&) as its first parameter
#include <rowq/rowq.hpp>

#include <string>

constexpr auto jobs = rowq::table("jobs").id("id", rowq::generated).payload("payload");

void subscribe(rowq::Broker& broker) {
    broker.subscribe(jobs, [] {});
}
