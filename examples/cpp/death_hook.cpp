// An import that fails for good is reported by a second job.
#include "support/example_db.hpp"

#include <rowq/rowq.hpp>
#include <rowq/testing.hpp>
#include <rowq/workflow.hpp>

int main() {
    std::string status; // outlives the broker's threads
    const auto import_file = [](const std::string&) { throw std::runtime_error("not a CSV file"); };
    const rowq::TestDatabase database;
    rowq::TestBroker broker{database};
    const auto jobs = rowq::create_standard_table(broker);

    // begin: hook
    rowq::Kinds kinds;
    kinds.add("import", import_file).max_attempts(1).on_death("import_failed");
    kinds.add("import_failed", [&](const std::string& file, const rowq::Delivery& hook) {
        status = file + ": " + rowq::Death::of(hook).value().error;
    });
    broker.subscribe(jobs, "uploads", kinds);
    // end: hook

    rowq::Publisher<std::string>{broker, jobs, "uploads"}.push("cat.png", {.kind = "import"});
    broker.wait_until_quiet();
    support::expect(status == "cat.png: not a CSV file", "the hook has reported the failure");
}
