// The service's three kinds of jobs. Publishers and workers include this file.
#pragma once

#include <rowq/json.hpp>
#include <rowq/rowq.hpp>

#include <chrono>
#include <cstdint>
#include <string>

namespace shop {

// Reserves an order's item and charges its customer.
struct FulfilOrder {
    static constexpr rowq::JobType job_type{.kind = "fulfil-order", .max_attempts = 10};
    std::int64_t order = 0;
    std::string customer;
    std::string item;
};
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE_WITH_DEFAULT(FulfilOrder, order, customer, item)

// Emails have a queue of their own, so that a slow mail server delays no order.
struct Email {
    static constexpr rowq::JobType job_type{
        .kind = "email", .queue = "emails", .timeout = std::chrono::seconds(30)};
    std::string to;
    std::string text;
};
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE_WITH_DEFAULT(Email, to, text)

struct SalesReport {
    static constexpr rowq::JobType job_type{.kind = "sales-report", .priority = 10};
    std::string recipient;
};
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE_WITH_DEFAULT(SalesReport, recipient)

} // namespace shop
