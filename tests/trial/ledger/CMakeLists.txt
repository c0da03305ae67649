cmake_minimum_required(VERSION 3.25)
project(ledger LANGUAGES CXX)

find_package(rowq REQUIRED)

add_executable(ledger ledger.cpp)
target_link_libraries(ledger PRIVATE rowq::rowq)
