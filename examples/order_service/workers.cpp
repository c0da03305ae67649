#include "workers.hpp"

#include <chrono>
#include <memory>
#include <string>

namespace shop {

using namespace std::chrono_literals;

namespace {

// The new status, the email job and the ack commit together. The transaction begins with its first
// statement, so the call to the provider holds no lock.
void record_payment(
    const Payment& payment, bool accepted, rowq::Tx& tx, rowq::Publisher<Email>& emails) {
    if (payment.refund && !accepted) return; // the charge was declined
    const std::string status = payment.refund ? "refunded" : accepted ? "paid" : "declined";
    const auto changed = tx.run(
        "UPDATE orders SET status = $1 WHERE id = $2 RETURNING customer", status, payment.order);
    emails.push(
        tx, {.to = changed.front().get<std::string>("customer"),
             .text = "order " + std::to_string(payment.order) + " was " + status});
}

void report_sales(rowq::Tx& tx, rowq::Publisher<Email>& emails) {
    const auto sales =
        tx.run("SELECT count(*), coalesce(sum(cents), 0) FROM orders WHERE status = 'paid'")
            .front();
    emails.push(
        tx, {.to = "sales",
             .text = "paid orders: " + std::to_string(sales.get<std::int64_t>(0)) +
                     ", cents: " + std::to_string(sales.get<std::int64_t>(1))});
}

} // namespace

void add_workers(rowq::Broker& broker, const JobTables& tables, const Providers& providers) {
    const auto emails = std::make_shared<rowq::Publisher<Email>>(broker, tables.jobs, "emails");

    // After five attempts a payment is dead. It blocks its customer until it is redriven or deleted.
    broker
        .subscribe(
            tables.payments, rowq::all_queues,
            [emails, pay = providers.pay](const Payment& payment, rowq::Tx& tx) {
                record_payment(payment, pay(payment), tx, *emails);
            })
        .workers(8)
        .backoff(2s, 1min)
        .max_attempts(5);

    broker
        .subscribe(
            tables.jobs, "emails", [send = providers.send](const Email& email) { send(email); })
        .workers(4)
        .max_attempts(10)
        .keep_dead(24h * 30);

    // However many processes declare the schedule, each run is enqueued once.
    broker.schedule(
        tables.jobs,
        {.name = "sales-report", .cron = "0 6 * * *", .queue = "reports", .payload = "sales"});
    broker
        .subscribe(
            tables.jobs, "reports",
            [emails](const std::string&, rowq::Tx& tx) { report_sales(tx, *emails); })
        .max_attempts(3);
}

} // namespace shop
