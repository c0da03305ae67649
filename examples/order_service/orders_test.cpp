// Tests the service with rowq's testing kit: real SQL in a temporary database, and no sleeping.
#include "orders.hpp"
#include "workers.hpp"

#include <rowq/metrics.hpp>
#include <rowq/testing.hpp>

#include <algorithm>
#include <atomic>
#include <chrono>
#include <iostream>
#include <memory>
#include <stdexcept>
#include <string>
#include <vector>

namespace {

using namespace std::chrono_literals;
using Lines = std::vector<std::string>;

void expect(bool condition, const std::string& what) {
    if (!condition) throw std::runtime_error("expected that " + what);
}

// The whole service, with a payment provider that a test can take down for one order.
struct Service {
    Service() {
        const auto pay = [this](const shop::Payment& payment) {
            if (payment.order == failing_order && !payment.refund)
                throw std::runtime_error("the payment provider is down");
            return payment.cents <= 100'000;
        };
        shop::add_workers(broker, tables, {.pay = pay, .send = [](const shop::Email&) {}});
    }

    // Runs the jobs that are due, and returns the status of each order.
    Lines statuses() {
        broker.wait_until_quiet(1min);
        Lines all;
        for (const auto& order : orders.list()) all.push_back(order.status);
        return all;
    }

    bool has_sent(const std::string& to, const std::string& text) {
        broker.wait_until_quiet(1min);
        return std::ranges::any_of(broker.calls("emails"), [&](const rowq::HandlerCall& call) {
            const auto email = call.payload_as<shop::Email>();
            return email.to == to && email.text == text;
        });
    }

    // Lets the longest backoff pass.
    void skip_backoff() { broker.advance(1min, 1min); }

    std::atomic<std::int64_t> failing_order = 0;
    std::shared_ptr<rowq::Metrics> metrics = std::make_shared<rowq::Metrics>(nullptr);
    rowq::TestDatabase database;
    rowq::TestBroker broker{database, rowq::BrokerOptions{}.observer(metrics)};
    shop::JobTables tables = shop::create_job_tables(broker);
    shop::Orders orders{database.url().substr(std::string("sqlite:").size()), broker, tables};
};

void orders_are_paid_or_declined(Service& service) {
    service.orders.place("ada", 1'200);
    const auto too_large = service.orders.place("ada", 500'000);
    expect(service.orders.cancel(too_large), "an order can be cancelled");
    expect(!service.orders.cancel(too_large), "an order can be cancelled only once");
    expect(service.statuses() == Lines{"paid", "declined"}, "only the small order is paid");
    expect(service.has_sent("ada", "order 1 was paid"), "the customer gets a receipt");

    const auto text = rowq::MetricsExporter{service.metrics, service.broker}.text();
    expect(
        text.find(R"(queue="emails",outcome="ack"} 2)") != std::string::npos,
        "the metrics count two emails");
}

void an_order_without_its_job_is_rolled_back(Service& service) {
    service.database.run("DROP TABLE payment_jobs");
    try {
        service.orders.place("ada", 1'200);
    } catch (const rowq::Error&) {
        expect(service.orders.list().empty(), "the order is rolled back");
        return;
    }
    expect(false, "the push fails");
}

void a_refund_waits_for_its_charge(Service& service) {
    service.failing_order = 1;
    service.orders.cancel(service.orders.place("ada", 1'200));
    service.orders.place("grace", 300);
    expect(service.statuses() == Lines{"placed", "paid"}, "only the first customer waits");

    service.failing_order = 0;
    service.skip_backoff();
    expect(service.statuses() == Lines{"refunded", "paid"}, "the refund follows the retry");
}

void a_dead_payment_can_be_redriven(Service& service) {
    service.failing_order = 1;
    service.orders.place("ada", 1'200);
    for (int attempt = 1; attempt <= 5; ++attempt) service.skip_backoff();
    service.failing_order = 0;
    expect(service.statuses() == Lines{"placed"}, "there is no sixth attempt");

    expect(rowq::Admin{service.broker, service.tables.payments}.redrive() == 1, "one job is dead");
    expect(service.statuses() == Lines{"paid"}, "the redriven payment succeeds");
}

void the_schedule_reports_sales(Service& service) {
    service.orders.place("ada", 1'200);
    service.orders.place("grace", 300);
    service.broker.wait_until_quiet(1min);
    rowq::Admin{service.broker, service.tables.jobs}.run_schedule("sales-report");
    expect(service.has_sent("sales", "paid orders: 2, cents: 1500"), "the report is sent");
}

} // namespace

int main() try {
    for (const auto test :
         {orders_are_paid_or_declined, an_order_without_its_job_is_rolled_back,
          a_refund_waits_for_its_charge, a_dead_payment_can_be_redriven,
          the_schedule_reports_sales}) {
        Service service;
        test(service);
    }
    std::cout << "all tests passed\n";
} catch (const std::exception& error) {
    std::cerr << "FAILED: " << error.what() << '\n';
    return 1;
}
