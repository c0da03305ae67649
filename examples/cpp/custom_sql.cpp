// Custom SQL: the ack sets a status column, and the handler's data comes from a join.
#include "support/example_db.hpp"

#include <rowq/rowq.hpp>

#include <string>

// begin: invoices
struct Invoice { // a result row of the fetch statement below
    std::int64_t id = 0;
    std::string customer;
    std::int64_t cents = 0;
};

constexpr auto invoices = rowq::table<Invoice>("invoices")
                              .id("id", &Invoice::id)
                              .column("customer", &Invoice::customer)
                              .column("cents", &Invoice::cents);
// end: invoices

int main() {
    support::sql("CREATE TABLE customers (id INTEGER PRIMARY KEY, name TEXT);"
                 "CREATE TABLE invoices (id INTEGER PRIMARY KEY, customer_id INTEGER,"
                 " cents INTEGER, status TEXT NOT NULL DEFAULT 'new');"
                 "CREATE INDEX invoices_new ON invoices (id) WHERE status = 'new';"
                 "INSERT INTO customers VALUES (7, 'ada');"
                 "INSERT INTO invoices (customer_id, cents) VALUES (7, 1205), (7, 99)");

    std::int64_t sent = 0;
    const auto set_up = [](rowq::NewConnection& connection) {
        connection.run("PRAGMA temp_store = MEMORY"); // the claim query below sorts
    };
    rowq::Broker broker{support::url, rowq::BrokerOptions().on_connect(set_up)};
    const auto send_invoice = [&](const Invoice& invoice) {
        std::cout << invoice.customer << " owes " << invoice.cents << " cents\n";
        sent += invoice.cents;
    };
    // begin: invoices
    broker.subscribe(invoices, send_invoice)
        .sql({
            .where = "status = 'new'",
            .claim = "SELECT i.id FROM {due_jobs} i JOIN customers c ON c.id = i.customer_id"
                     " ORDER BY c.name, i.cents DESC LIMIT {limit}",
            .fetch = "SELECT i.id, c.name AS customer, i.cents FROM invoices i"
                     " JOIN customers c ON c.id = i.customer_id WHERE i.id IN ({ids})",
            .ack = "UPDATE invoices SET status = 'sent' WHERE id = {id}",
        })
        .drain();
    // end: invoices
    broker.run();
    support::expect(sent == 1304, "both invoices were sent");
    support::expect(
        support::sql("SELECT count(*) FROM invoices WHERE status = 'sent'") == "2",
        "both have the status 'sent'");
}
