// Configuration and schema mistakes throw rowq::Error before any handler runs.
#include "support/example_db.hpp"

#include <rowq/rowq.hpp>

constexpr auto jobs = rowq::table("jobs")
                          .id("id", rowq::generated)
                          .attempt("attempt", rowq::generated) // missing from the table below
                          .payload("payload");

int main() {
    support::sql("CREATE TABLE jobs (id INTEGER PRIMARY KEY, payload TEXT NOT NULL)");

    rowq::Broker broker{support::url};
    broker.subscribe(jobs, [](const std::string&) {}).drain();

    bool rejected = false;
    try {
        broker.start();
    } catch (const rowq::Error& error) {
        std::cout << to_string(error.code()) << ": " << error.what() << '\n';
        rejected = error.code() == rowq::ErrorCode::schema && error.table() == "jobs";
    }
    support::expect(rejected, "the missing column is found before anything runs");

    support::sql("ALTER TABLE jobs ADD COLUMN attempt INTEGER NOT NULL DEFAULT 1");
    broker.run(); // a broker can be started again after a failed start

    // An invalid description throws at run time. As a constexpr, it would not compile.
    try {
        static_cast<void>(rowq::table("jobs").id("id").attempt("id"));
        support::expect(false, "one role per column");
    } catch (const rowq::Error& error) {
        std::cout << to_string(error.code()) << ": " << error.what() << '\n';
        support::expect(error.code() == rowq::ErrorCode::invalid_config, "one role per column");
    }
}
