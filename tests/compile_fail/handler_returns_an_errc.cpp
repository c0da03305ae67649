// expect: a handler must return void or a rowq::Outcome ... delivery.set_result(value)
#include <rowq/json.hpp>
#include <rowq/rowq.hpp>

#include <string>
#include <system_error>

constexpr auto jobs = rowq::table("jobs").id("id", rowq::generated).payload("payload");

void subscribe(rowq::Broker& broker) {
    broker.subscribe(jobs, [](const std::string&) { return std::errc::timed_out; });
}
