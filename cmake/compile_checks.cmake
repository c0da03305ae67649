# Compile-time tests: invalid code fails with the expected message, and every public header is
# self-contained.
if(ROWQ_SANITIZE)   # sanitizers do not affect these checks
    return()
endif()

# Parsing the standard library is most of the cost of each check, so it is precompiled.
set(prelude ${PROJECT_BINARY_DIR}/compile_fail/prelude.hpp)
set(standard chrono cmath functional map memory optional span stop_token string variant vector)
list(TRANSFORM standard REPLACE ".+" "#include <\\0>\n")
string(JOIN "" standard ${standard})
file(CONFIGURE OUTPUT ${prelude} CONTENT "${standard}")
add_custom_command(OUTPUT ${prelude}.gch DEPENDS ${prelude} ${CMAKE_CXX_COMPILER}
    COMMAND ${CMAKE_CXX_COMPILER} -std=c++20 -x c++-header ${prelude} -o ${prelude}.gch)
add_custom_target(rowq_compile_fail_prelude ALL DEPENDS ${prelude}.gch)

file(GLOB compile_fail CONFIGURE_DEPENDS ${PROJECT_SOURCE_DIR}/tests/compile_fail/*.cpp)
foreach(source ${compile_fail})
    cmake_path(GET source STEM name)
    add_test(NAME compile_fail.${name}
        COMMAND ${CMAKE_COMMAND} -DCOMPILER=${CMAKE_CXX_COMPILER} -DSOURCE=${source}
            -DINCLUDE=${PROJECT_SOURCE_DIR}/include -DPRELUDE=${prelude}
            -P ${PROJECT_SOURCE_DIR}/cmake/compile_one.cmake)
    set_tests_properties(compile_fail.${name} PROPERTIES TIMEOUT 300 LABELS compile_fail)
endforeach()

file(GLOB_RECURSE headers CONFIGURE_DEPENDS ${PROJECT_SOURCE_DIR}/include/rowq/*.hpp)
list(FILTER headers EXCLUDE REGEX "/native/")   # each needs its client library; the tests use them all
list(FILTER headers EXCLUDE REGEX "/opentelemetry\\.hpp$")   # see `make test-opentelemetry`
set(units "")
foreach(header ${headers})
    cmake_path(RELATIVE_PATH header BASE_DIRECTORY ${PROJECT_SOURCE_DIR}/include OUTPUT_VARIABLE name)
    # The second include detects a missing include guard.
    file(CONFIGURE OUTPUT ${PROJECT_BINARY_DIR}/headers/${name}.cpp
        CONTENT "#include <${name}>\n#include <${name}> // NOLINT\n")
    list(APPEND units ${PROJECT_BINARY_DIR}/headers/${name}.cpp)
endforeach()
if(units)
    add_library(rowq_headers OBJECT EXCLUDE_FROM_ALL ${units})
    set_target_properties(rowq_headers PROPERTIES UNITY_BUILD OFF)
    rowq_target(rowq_headers)
    target_link_libraries(rowq_headers PRIVATE rowq::rowq $<TARGET_NAME_IF_EXISTS:rowq_bridge_asio>)
endif()
