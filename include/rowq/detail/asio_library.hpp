// Selects standalone Asio or, after <rowq/boost_asio.hpp>, Boost.Asio.
#pragma once

#include <utility> // Boost 1.74's awaitable.hpp needs it

#ifdef ROWQ_BOOST_ASIO
#include <boost/asio/any_io_executor.hpp>
#include <boost/asio/awaitable.hpp>
#include <boost/asio/co_spawn.hpp>
#include <boost/asio/error.hpp>
#include <boost/asio/post.hpp>
#include <boost/asio/steady_timer.hpp>
#include <boost/asio/strand.hpp>
#include <boost/asio/this_coro.hpp>
#include <boost/asio/use_awaitable.hpp>
#include <boost/system/system_error.hpp>
#if __has_include(<boost/asio/bind_cancellation_slot.hpp>) // since Boost 1.77
#include <boost/asio/bind_cancellation_slot.hpp>
#define ROWQ_ASIO_CANCELS 1
#else
#define ROWQ_ASIO_CANCELS 0
#endif
// The two adapters have different symbols, so that one program can use both in different files.
#define ROWQ_ASIO_NAMESPACE with_boost_asio

namespace rowq::detail::with_boost_asio {
namespace net = ::boost::asio;
using SystemError = ::boost::system::system_error;
} // namespace rowq::detail::with_boost_asio

#ifndef BOOST_ASIO_HAS_CO_AWAIT
#error                                                                                             \
    "Boost.Asio has not detected coroutines: compile with -DBOOST_ASIO_HAS_CO_AWAIT -DBOOST_ASIO_HAS_STD_COROUTINE"
#endif

#elif __has_include(<asio/awaitable.hpp>)
#include <asio/any_io_executor.hpp>
#include <asio/awaitable.hpp>
#include <asio/bind_cancellation_slot.hpp>
#include <asio/co_spawn.hpp>
#include <asio/error.hpp>
#include <asio/post.hpp>
#include <asio/steady_timer.hpp>
#include <asio/strand.hpp>
#include <asio/system_error.hpp>
#include <asio/this_coro.hpp>
#include <asio/use_awaitable.hpp>
#define ROWQ_ASIO_CANCELS 1
#define ROWQ_ASIO_NAMESPACE with_asio

namespace rowq::detail::with_asio {
namespace net = ::asio;
using SystemError = ::asio::system_error;
} // namespace rowq::detail::with_asio

#ifndef ASIO_HAS_CO_AWAIT
#error "Asio has not detected coroutines: compile with -DASIO_HAS_CO_AWAIT -DASIO_HAS_STD_COROUTINE"
#endif

#else
#error                                                                                             \
    "<rowq/asio.hpp> needs standalone Asio: for Boost.Asio, include <rowq/boost_asio.hpp> instead"
#endif
