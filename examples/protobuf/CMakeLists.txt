cmake_minimum_required(VERSION 3.25)
project(payments LANGUAGES CXX)

find_package(rowq 1.0 REQUIRED)
find_package(Protobuf REQUIRED)

protobuf_generate_cpp(sources headers payment.proto)
add_executable(payments payments.cpp ${sources})
target_include_directories(payments PRIVATE ${PROJECT_BINARY_DIR})
target_link_libraries(payments PRIVATE rowq::rowq protobuf::libprotobuf)
