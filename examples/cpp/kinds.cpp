// Runs two kinds of jobs from one queue, each with its own policy, and leaves an unknown kind.
#include "support/example_db.hpp"

#include <rowq/rowq.hpp>

using namespace std::chrono_literals;

struct Email {
    std::string to;
};
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(Email, to)

int main() {
    rowq::Broker broker{support::url};
    const auto jobs = rowq::create_standard_table(broker);

    std::string log;
    // begin: kinds
    rowq::Kinds kinds;
    kinds.add("email", [&](const Email& email) { log += "mailed " + email.to + ", "; })
        .max_attempts(8)
        .backoff(1min, 6h);
    kinds.add("thumbnail", [&](const std::string& file) { log += "resized " + file + ", "; })
        .alias("resize") // its former name
        .timeout(30s);
    broker.subscribe(jobs, "default", kinds).drain();

    rowq::Publisher<Email>{broker, jobs, "default"}.push({"ada"}, {.kind = "email"});
    rowq::Publisher<std::string>{broker, jobs, "default"}.push("a.png", {.kind = "resize"});
    rowq::Publisher<int>{broker, jobs, "default"}.push(7, {.kind = "invoice"}); // no handler
    broker.run();
    // end: kinds

    support::expect(log == "mailed ada, resized a.png, ", "each job reached its handler");
    support::expect(
        support::sql("SELECT kind FROM rowq_jobs WHERE failed_at IS NULL") == "invoice",
        "the job of the unknown kind is still queued");
}
