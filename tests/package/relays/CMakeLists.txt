# A user of the installed relay components.
cmake_minimum_required(VERSION 3.25)
project(relays CXX)
find_package(rowq REQUIRED COMPONENTS relay_nats relay_rabbitmq relay_kafka)
add_executable(relays main.cpp)
target_link_libraries(relays PRIVATE rowq::relay_nats rowq::relay_rabbitmq rowq::relay_kafka)
