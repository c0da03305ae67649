// The README example. welcome.sh runs it as a test.
#include <rowq/rowq.hpp>

#include <iostream>

struct Email {
    std::string to, subject;
};
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(Email, to, subject)

void send_email(const Email& email) { // returning acks the job; throwing retries it with backoff
    std::cout << email.subject << " to " << email.to << std::endl;
}

int main() {
    rowq::Broker broker{"sqlite:app.db"}; // or postgresql://localhost/app, mysql://...
    const auto jobs = rowq::create_standard_table(broker); // unless it exists

    rowq::Publisher<Email>{broker, jobs, "emails"}.push({"ada@example.org", "Hello"});

    broker.subscribe(jobs, "emails", send_email).workers(8).max_attempts(5).drain();
    broker.run(); // until the queue is empty; without drain(), until SIGINT or SIGTERM
}
