// The handlers of the service's jobs.
#pragma once

#include "jobs.hpp"

#include <rowq/boost_asio.hpp>

#include <functional>

namespace shop {

// The outside services, which tests replace.
struct Providers {
    // Returns whether the charge was accepted. It may be called again after a crash, so the
    // provider must recognize the order's number.
    std::function<bool(const FulfilOrder&)> charge;
    std::function<boost::asio::awaitable<void>(const Email&)> send_email;
};

// The handlers for the default queue.
[[nodiscard]] rowq::Kinds order_handlers(
    const rowq::Publisher<>& publisher, const Providers& providers);

// Subscribes to both queues, and declares the daily report. `executor` runs the coroutines.
void add_workers(
    rowq::Broker& broker, const rowq::AnyTable& jobs, const boost::asio::any_io_executor& executor,
    const Providers& providers);

} // namespace shop
