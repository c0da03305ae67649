// expect: wrap a coroutine in rowq::on_executor()
#ifdef __clang__ // see cmake/bridges.cmake
#define ASIO_HAS_CO_AWAIT 1
#define ASIO_HAS_STD_COROUTINE 1
#endif

#include <rowq/asio.hpp>
#include <rowq/rowq.hpp>

asio::awaitable<void> handler(const std::string&);

void subscribe(rowq::Broker& broker) { broker.subscribe(rowq::standard_table(), "q", handler); }
