// Takes the connection, the workers and a kind's retry policy from a configuration file.
#include "support/example_db.hpp"

#include <rowq/config.hpp>
#include <rowq/rowq.hpp>

#include <fstream>

int main() {
    std::ofstream("rowq.toml") << R"(
        db = "sqlite:jobs.db"

        [[subscription]]
        queue = "mail"
        workers = 4

        [[subscription.kind]]
        name = "welcome"
        max_attempts = 3
        backoff = "10ms..1s"
    )";
    const rowq::Config config = rowq::read_config("rowq.toml");
    rowq::Broker broker{config.url(), config.broker_options()};
    const auto jobs = rowq::create_standard_table(broker); // or config.tables.at("email_jobs")

    int attempts = 0;
    const auto send = [&](const std::string&) {
        ++attempts;
        throw rowq::JobFailure("the mail server is down");
    };
    const auto& mail = config.subscription("mail");
    rowq::Kinds kinds;
    mail.kind("welcome").apply_to(kinds.add("welcome", send));
    mail.apply_to(broker.subscribe(jobs, mail.queue, kinds)).drain();

    rowq::Publisher<std::string>{broker, jobs, "mail"}.push("ada", {.kind = "welcome"});
    broker.run();
    support::expect(attempts == 3, "the file limits the attempts");
}
