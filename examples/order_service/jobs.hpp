// The service's jobs, and the tables that hold them.
#pragma once

#include <rowq/rowq.hpp>

#include <cstdint>
#include <string>

namespace shop {

// Charges or refunds an order.
struct Payment {
    std::int64_t order = 0;
    std::int64_t cents = 0;
    bool refund = false;
};
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(Payment, order, cents, refund)

struct Email {
    std::string to;
    std::string text;
};
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(Email, to, text)

struct JobTables {
    // One queue per customer. Strict order keeps a refund from overtaking a charge that is waiting
    // for a retry, in all processes. Other customers are not held up.
    rowq::AnyTable payments;
    // The queues "emails" and "reports", which need no order.
    rowq::AnyTable jobs;
};

// Every process calls this when it starts.
inline JobTables create_job_tables(rowq::Broker& broker) {
    return {
        .payments = rowq::create_standard_table(
            broker, {.name = "payment_jobs", .order = rowq::Ordering::queue}),
        .jobs = rowq::create_standard_table(broker)};
}

} // namespace shop
