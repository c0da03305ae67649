// Admin::doctor() finds a missing index and names the statement that creates it.
#include "support/example_db.hpp"

#include <rowq/admin.hpp>
#include <rowq/rowq.hpp>

constexpr auto jobs =
    rowq::table("jobs").id("id", rowq::generated).queue("queue").payload("payload");

int main() {
    support::sql("CREATE TABLE jobs (id INTEGER PRIMARY KEY, queue TEXT NOT NULL, payload TEXT)");

    rowq::Broker broker{support::url};
    const rowq::Admin admin{broker, jobs};
    const auto report = admin.doctor();
    support::expect(!report.healthy(), "the table has no claim index");

    for (const auto& finding : report.findings) {
        std::cout << to_string(finding.severity) << ": " << finding.message << '\n';
        if (finding.code == "missing_claim_index") support::sql(finding.fix);
    }
    support::expect(admin.doctor().healthy(), "the fix has worked");
}
