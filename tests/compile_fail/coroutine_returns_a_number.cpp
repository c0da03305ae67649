// expect: a coroutine handler must return asio::awaitable<void> or ... delivery.set_result(value)
#ifdef __clang__ // see cmake/bridges.cmake
#define ASIO_HAS_CO_AWAIT 1
#define ASIO_HAS_STD_COROUTINE 1
#endif

#include <rowq/asio.hpp>
#include <rowq/json.hpp>
#include <rowq/rowq.hpp>

#include <string>

constexpr auto jobs = rowq::table("jobs").id("id", rowq::generated).payload("payload");

void subscribe(rowq::Broker& broker, const asio::any_io_executor& executor) {
    const auto handler = [](const std::string&) -> asio::awaitable<int> { co_return -1; };
    broker.subscribe(jobs, rowq::on_executor(executor, handler));
}
