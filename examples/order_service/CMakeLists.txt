cmake_minimum_required(VERSION 3.25)
project(order_service LANGUAGES CXX)

find_package(rowq 0.11 REQUIRED COMPONENTS metrics)
find_package(SQLite3 REQUIRED)

add_library(shop STATIC orders.cpp workers.cpp)
target_compile_features(shop PUBLIC cxx_std_20)
target_link_libraries(shop PUBLIC rowq::rowq rowq::metrics SQLite::SQLite3)

add_executable(orders main.cpp)
target_link_libraries(orders PRIVATE shop)

enable_testing()
add_executable(orders_test orders_test.cpp)
target_link_libraries(orders_test PRIVATE shop)
add_test(NAME orders_test COMMAND orders_test)
