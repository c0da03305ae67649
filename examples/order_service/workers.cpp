#include "workers.hpp"

#include <rowq/workflow.hpp>

#include <string>

namespace shop {

namespace {

// A saga. Each step is stored, so after a crash the order goes on where it was. What a step writes and
// pushes through its Tx commits with the step, and so happens exactly once.
void fulfil(
    const FulfilOrder& job, const rowq::Workflow& flow, const rowq::Publisher<>& publisher,
    const Providers& providers) {
    const auto finish = [&](const std::string& status) {
        flow.step("finish", [&](rowq::Tx& tx) {
            tx.run("UPDATE orders SET status = $1 WHERE id = $2", status, job.order);
            publisher.push(tx, Email{job.customer, "your " + job.item + " is " + status});
        });
    };
    const bool is_reserved = flow.step("reserve", [&](rowq::Tx& tx) {
        return !tx.run(
                      "UPDATE stock SET available = available - 1 WHERE item = $1 AND available > 0 RETURNING item",
                      job.item)
                    .empty();
    });
    if (!is_reserved) return finish("sold out");
    try {
        flow.step("charge", [&] {
            if (!providers.charge(job)) throw rowq::StepFailed("declined", "the card was declined");
        });
    } catch (const rowq::StepFailed&) {
        flow.step("release", [&](rowq::Tx& tx) {
            tx.run("UPDATE stock SET available = available + 1 WHERE item = $1", job.item);
        });
        return finish("unpaid");
    }
    finish("paid");
}

} // namespace

rowq::Kinds order_handlers(const rowq::Publisher<>& publisher, const Providers& providers) {
    return rowq::Kinds{
        [publisher, providers](const FulfilOrder& job, const rowq::Delivery& delivery) {
            fulfil(job, rowq::Workflow{delivery}, publisher, providers);
        },
        [publisher](const SalesReport& report, rowq::Tx& tx) {
            const auto paid =
                tx.run("SELECT count(*) FROM orders WHERE status = 'paid'").front().get<int>(0);
            publisher.push(tx, Email{report.recipient, "paid orders: " + std::to_string(paid)});
        }};
}

void add_workers(
    rowq::Broker& broker, const rowq::AnyTable& jobs, const boost::asio::any_io_executor& executor,
    const Providers& providers) {
    broker.subscribe(jobs, order_handlers(rowq::Publisher{broker, jobs}, providers)).workers(8);
    broker.subscribe(jobs, rowq::on_executor(executor, providers.send_email)).max_in_flight(100);
    // However many processes declare the schedule, each run is enqueued once.
    broker.schedule(jobs, {.name = "sales-report", .cron = "0 6 * * *"}, SalesReport{"sales"});
}

} // namespace shop
