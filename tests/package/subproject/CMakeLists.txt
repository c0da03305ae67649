# A project that has its own nlohmann-json and SQLite targets, and builds the README's example.
cmake_minimum_required(VERSION 3.25)
project(parent LANGUAGES CXX)

add_library(nlohmann_json INTERFACE)
add_library(nlohmann_json::nlohmann_json ALIAS nlohmann_json)
find_package(SQLite3 REQUIRED)

add_subdirectory(../../.. rowq)

# LIBRARIES lets the test also try rowq::core, alone and together with rowq::rowq.
set(LIBRARIES rowq::rowq CACHE STRING "What the example links")
add_executable(welcome ../../../examples/cpp/welcome.cpp)
target_link_libraries(welcome PRIVATE ${LIBRARIES})
