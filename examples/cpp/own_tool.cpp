// Works on a table that is known only at run time, as the CLI does.
#include "support/example_db.hpp"

#include <rowq/adopt.hpp>
#include <rowq/database.hpp>
#include <rowq/rowq.hpp>
#include <rowq/text.hpp>
#include <rowq/text_publisher.hpp>

#include <iostream>

int main() {
    rowq::Broker broker{support::url};
    for (const auto& ddl : rowq::standard_table_sql(broker).table) rowq::run_sql(broker, ddl);

    const rowq::AnyTable table = rowq::open_standard_table(broker).value();
    support::expect(table.has(rowq::Role::kind), "the table has kinds");

    const auto job = [](std::size_t index) { return "user " + std::to_string(index); };
    rowq::TextPublisher{broker, table, "emials"}.push(3, job, {.kind = "welcome"});

    const rowq::Admin admin{broker, table};
    support::expect(admin.move({.queue = "emials"}, "emails") == 3, "all jobs have moved");
    for (const auto& one : admin.list().jobs) std::cout << rowq::printable(one.kind) << '\n';

    std::cout << rowq::propose_table(broker, "rowq_jobs").toml << '\n';
}
