// The functions of <rowq/asio.hpp>, for Boost.Asio 1.74 or later. Before 1.77, Boost.Asio cannot cancel a
// coroutine, so only its job's stop token fires. See docs/guides/coroutines.md.
#pragma once

#ifdef ROWQ_ASIO_NAMESPACE
#error                                                                                             \
    "this file has included <rowq/asio.hpp>, which is for standalone Asio: include only one of the two headers"
#endif

/// @cond
#define ROWQ_BOOST_ASIO 1
/// @endcond
#include <rowq/asio.hpp>
