// The README example. welcome.sh runs it as a test.
#include <rowq/json.hpp>
#include <rowq/rowq.hpp>

#include <iostream>

struct Email {
    static constexpr rowq::JobType job_type{.kind = "email", .queue = "emails", .max_attempts = 5};
    std::string to, subject;
};
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE_WITH_DEFAULT(Email, to, subject)

void send_email(const Email& email) { // returning acks the job; throwing retries it with backoff
    std::cout << email.subject << " to " << email.to << std::endl;
}

int main() {
    rowq::Broker broker{"sqlite:app.db"}; // or postgresql://localhost/app, mysql://...
    const auto jobs = rowq::create_standard_table(broker); // unless it exists
    rowq::Publisher{broker, jobs}.push(Email{"ada@example.org", "Hello"});
    broker.subscribe(jobs, send_email).workers(8).drain();
    broker.run(); // until the queue is empty; without drain(), until SIGINT or SIGTERM
}
