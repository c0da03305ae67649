# The fuzz targets of tests/fuzz. The preset `fuzz` links them with libFuzzer. Every other build
# turns them into tests that replay the committed corpora.
if(NOT (ROWQ_POSTGRES AND ROWQ_MYSQL AND ROWQ_SQLITE AND ROWQ_CLI))
    return()
endif()

add_library(rowq_fuzz_driver STATIC ${PROJECT_SOURCE_DIR}/tests/fuzz/driver.cpp)
rowq_target(rowq_fuzz_driver)
if(ROWQ_SANITIZE MATCHES "fuzzer")
    target_compile_definitions(rowq_fuzz_driver PRIVATE ROWQ_LIBFUZZER=1)
    target_link_options(rowq_fuzz_driver INTERFACE -fsanitize=fuzzer)
else()
    target_compile_options(rowq_fuzz_driver PUBLIC -O0)
endif()

add_custom_target(fuzzers)
file(GLOB fuzzers CONFIGURE_DEPENDS ${PROJECT_SOURCE_DIR}/tests/fuzz/*_fuzzer.cpp)
foreach(source ${fuzzers})
    string(REGEX REPLACE ".*/(.*)_fuzzer.cpp" "\\1" name ${source})
    add_executable(rowq_fuzz_${name} ${source})
    rowq_target(rowq_fuzz_${name})
    target_link_libraries(rowq_fuzz_${name} PRIVATE rowq_fuzz_driver rowq_cli_core rowq_test_common)
    set_target_properties(rowq_fuzz_${name} PROPERTIES
        OUTPUT_NAME ${name} RUNTIME_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR}/fuzzers)
    add_dependencies(fuzzers rowq_fuzz_${name})
    add_test(NAME fuzz.${name}
        COMMAND rowq_fuzz_${name} ${PROJECT_SOURCE_DIR}/tests/fuzz/corpus/${name})
endforeach()
