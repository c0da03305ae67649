// The HTTP interface: POST /orders with {"customer": .., "item": ..}, and GET /orders/ID.
#pragma once

#include "orders.hpp"

#include <rowq/boost_asio.hpp>

#include <boost/asio/ip/tcp.hpp>

namespace shop {

// Answers requests until `acceptor` is closed.
boost::asio::awaitable<void> serve(boost::asio::ip::tcp::acceptor& acceptor, Orders orders);

} // namespace shop
