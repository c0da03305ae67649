// Several kinds of jobs in one queue, each with its own type, handler and options.
#include "support/example_db.hpp"

#include <rowq/json.hpp>
#include <rowq/rowq.hpp>

#include <string>

using namespace std::chrono_literals;

// begin: kinds
struct Email {
    static constexpr rowq::JobType job_type{
        .kind = "email", .max_attempts = 8, .backoff = 1min, .max_backoff = 6h};
    std::string to;
};
struct Thumbnail {
    static constexpr rowq::JobType job_type{.kind = "thumbnail", .timeout = 30s};
    std::string file;
};
// end: kinds
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE_WITH_DEFAULT(Email, to)
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE_WITH_DEFAULT(Thumbnail, file)

namespace billing { // stands for a library that you cannot change
struct Invoice {
    int order = 0;
};
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE_WITH_DEFAULT(Invoice, order)
} // namespace billing

// begin: foreign
template <>
inline constexpr rowq::JobType rowq::job_type<billing::Invoice>{.kind = "invoice"};
// end: foreign

int main() {
    rowq::Broker broker{support::url};
    const auto jobs = rowq::create_standard_table(broker);
    std::string log;

    // begin: kinds
    rowq::Kinds kinds;
    kinds.add([&](const Email& email) { log += "mailed " + email.to + ", "; });
    kinds.add([&](const Thumbnail& job) { log += "resized " + job.file + ", "; })
        .alias("resize"); // its former name
    broker.subscribe(jobs, kinds).drain();

    const rowq::Publisher publisher{broker, jobs};
    publisher.push(Email{"ada"});
    publisher.push(Thumbnail{"a.png"});
    publisher.push(billing::Invoice{7}); // no handler
    broker.run();
    // end: kinds

    support::expect(log == "mailed ada, resized a.png, ", "each job reached its handler");
    support::expect(
        support::sql("SELECT kind FROM rowq_jobs") == "invoice", "the third job is waiting");
}
