# Each example is also a test: it runs on SQLite in an empty folder and must exit with 0. If NAME.sh
# is beside NAME.cpp, it runs instead, with the executable as its argument. Exit status 77 skips the
# test. The scripts in examples/shell find the CLI on the PATH.

if(NOT ROWQ_SQLITE)
    message(STATUS "Skipping the examples, which need the SQLite driver")
    return()
endif()

function(rowq_example source)   # rowq_example(source libraries..)
    cmake_path(GET source STEM name)
    add_executable(rowq_example_${name} ${source})
    rowq_target(rowq_example_${name})
    target_include_directories(rowq_example_${name} PRIVATE ${PROJECT_SOURCE_DIR}/examples)
    target_compile_options(rowq_example_${name} PRIVATE -O0 -g0)
    set_target_properties(rowq_example_${name} PROPERTIES
        OUTPUT_NAME ${name} RUNTIME_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR}/examples)
    set(library rowq::rowq)
    if(name MATCHES "^(existing_table|status_table|timed_tasks)$")   # the core is enough for a table of your own
        set(library rowq::core)
    endif()
    if(name STREQUAL "existing_table")
        add_test(NAME example.has_only_the_core
            COMMAND ${PROJECT_SOURCE_DIR}/tests/package/has_only_the_core $<TARGET_FILE:rowq_example_${name}>)
    endif()
    target_link_libraries(rowq_example_${name} PRIVATE ${library} Threads::Threads ${ARGN})
    cmake_path(REPLACE_EXTENSION source LAST_ONLY sh OUTPUT_VARIABLE script)
    if(NOT EXISTS ${script})
        set(script "")
    endif()
    add_test(NAME example.${name}
        COMMAND ${PROJECT_SOURCE_DIR}/cmake/in_empty_folder.sh ${script}
            $<TARGET_FILE:rowq_example_${name}>)
    set_tests_properties(example.${name} PROPERTIES
        TIMEOUT 300 LABELS examples SKIP_RETURN_CODE 77)
endfunction()

# The examples create their tables with the SQLite library.
file(GLOB examples CONFIGURE_DEPENDS ${PROJECT_SOURCE_DIR}/examples/cpp/*.cpp)
if(NOT ROWQ_METRICS)
    list(FILTER examples EXCLUDE REGEX "/metrics\\.cpp$")
endif()
if(NOT ROWQ_RELAY)
    list(FILTER examples EXCLUDE REGEX "/relay\\.cpp$")
endif()
if(NOT TARGET OpenSSL::Crypto)
    list(FILTER examples EXCLUDE REGEX "/encrypted_payloads\\.cpp$")
endif()
foreach(source ${examples})
    rowq_example(${source} PkgConfig::sqlite3)
    cmake_path(GET source STEM name)
    if(name STREQUAL "metrics")
        target_link_libraries(rowq_example_${name} PRIVATE rowq::metrics)
    elseif(name STREQUAL "relay")
        target_link_libraries(rowq_example_${name} PRIVATE rowq::relay)
    elseif(name STREQUAL "encrypted_payloads")
        target_link_libraries(rowq_example_${name} PRIVATE OpenSSL::Crypto)
    endif()
    if(first_example)
        target_precompile_headers(rowq_example_${name} REUSE_FROM ${first_example})
    else()
        set(first_example rowq_example_${name})
        target_precompile_headers(${first_example} PRIVATE <rowq/json.hpp> <rowq/rowq.hpp>)
    endif()
endforeach()
foreach(bridge ${rowq_bridges})
    rowq_example(${PROJECT_SOURCE_DIR}/examples/bridges/${bridge}.cpp rowq_bridge_${bridge})
    # GCC warns about a lambda in a coroutine's frame (-Wsubobject-linkage) in an included file.
    set_target_properties(rowq_example_${bridge} PROPERTIES UNITY_BUILD OFF)
endforeach()
if(TARGET rowq_bridge_asio)
    rowq_example(${PROJECT_SOURCE_DIR}/examples/bridges/asio_timeout.cpp rowq_bridge_asio)
endif()
if(TARGET rowq_cli)
    file(GLOB scripts CONFIGURE_DEPENDS ${PROJECT_SOURCE_DIR}/examples/shell/*.sh)
    foreach(script ${scripts})
        cmake_path(GET script STEM name)
        add_test(NAME example.shell.${name}
            COMMAND ${PROJECT_SOURCE_DIR}/cmake/in_empty_folder.sh
                sh -c "PATH=\"$0:$PATH\" exec \"$1\"" $<TARGET_FILE_DIR:rowq_cli> ${script})
        set_tests_properties(example.shell.${name} PROPERTIES TIMEOUT 300 LABELS examples)
    endforeach()
    # `make demo` checks its own results.
    add_test(NAME example.demo
        COMMAND ${CMAKE_COMMAND} -E env --unset=DB ROWQ=$<TARGET_FILE:rowq_cli>
            ${PROJECT_SOURCE_DIR}/cmake/in_empty_folder.sh ${PROJECT_SOURCE_DIR}/tools/demo)
    set_tests_properties(example.demo PROPERTIES TIMEOUT 300 LABELS examples)
endif()
