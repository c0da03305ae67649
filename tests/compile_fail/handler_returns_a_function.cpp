// expect: missing parentheses: return rowq::retry(), not rowq::retry
#include <rowq/rowq.hpp>

#include <string>

constexpr auto jobs = rowq::table("jobs").id("id", rowq::generated).payload("payload");

void subscribe(rowq::Broker& broker) {
    broker.subscribe(jobs, [](const std::string&) { return rowq::retry; });
}
