// Asks why a job is not running.
#include "support/example_db.hpp"

#include <rowq/admin.hpp>
#include <rowq/control.hpp>
#include <rowq/rowq.hpp>

constexpr auto emails = rowq::table("emails").id("id", rowq::generated).payload("body");

int main() {
    support::sql("CREATE TABLE emails (id INTEGER PRIMARY KEY, body TEXT NOT NULL);"
                 "INSERT INTO emails VALUES (17, 'Welcome!')");
    rowq::Broker broker{support::url};
    rowq::migrate(broker, {.table = "emails"});

    const rowq::Admin admin{broker, emails};
    admin.pause();
    const auto explanation = admin.explain(17);
    for (const auto& reason : explanation.reasons)
        std::cout << reason.message << ' ' << reason.fix << '\n';

    support::expect(explanation.reasons.at(0).code == "paused", "the pause is decisive");
    support::expect(explanation.reasons.at(1).code == "no_worker", "a worker is missing too");
}
