cmake_minimum_required(VERSION 3.25)
project(order_service LANGUAGES CXX)

find_package(rowq 1.0 REQUIRED)
find_package(Boost 1.74 REQUIRED CONFIG)
find_package(GTest REQUIRED)
find_package(PkgConfig REQUIRED)
pkg_check_modules(libpqxx REQUIRED IMPORTED_TARGET libpqxx libpq)

add_library(shop STATIC http.cpp orders.cpp workers.cpp)
target_link_libraries(shop PUBLIC rowq::rowq Boost::headers PkgConfig::libpqxx)
# Boost 1.74 does not detect that Clang supports standard coroutines with libstdc++.
target_compile_definitions(shop PUBLIC
    "$<$<CXX_COMPILER_ID:Clang>:BOOST_ASIO_HAS_CO_AWAIT;BOOST_ASIO_HAS_STD_COROUTINE>")

add_executable(orders main.cpp)
target_link_libraries(orders PRIVATE shop)

enable_testing()
add_executable(shop_test shop_test.cpp)
target_link_libraries(shop_test PRIVATE shop GTest::gtest_main)
add_test(NAME shop_test COMMAND shop_test)
