// expect: for one of Boost.Asio include <rowq/boost_asio.hpp>
#ifdef __clang__ // see cmake/bridges.cmake
#define ASIO_HAS_CO_AWAIT 1
#define ASIO_HAS_STD_COROUTINE 1
#endif

#include <rowq/asio.hpp>
#include <rowq/rowq.hpp>

struct ForeignExecutor {};
asio::awaitable<void> handler(const std::string&);

const auto adapted = rowq::on_executor(ForeignExecutor{}, handler);
