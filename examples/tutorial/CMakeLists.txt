cmake_minimum_required(VERSION 3.25)
project(signups LANGUAGES CXX)

find_package(rowq 1.0 REQUIRED)
find_package(SQLite3 REQUIRED)
find_package(GTest REQUIRED)

add_executable(signups main.cpp)
target_link_libraries(signups PRIVATE rowq::rowq SQLite::SQLite3)

enable_testing()
add_executable(signups_test signups_test.cpp)
target_link_libraries(signups_test PRIVATE rowq::rowq GTest::gtest_main)
add_test(NAME signups_test COMMAND signups_test)
