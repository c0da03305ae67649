# The test programs, the processes that they start, and the benchmarks.

rowq_need(GTest GTest::gtest libgtest-dev)
find_path(ROWQ_RAPIDCHECK_INCLUDE rapidcheck.h)
find_library(ROWQ_RAPIDCHECK rapidcheck)

set(ROWQ_TEST_BIN_DIR ${PROJECT_BINARY_DIR}/tests/bin)

# Include paths and driver definitions for all test sources.
add_library(rowq_test_common INTERFACE)
target_link_libraries(rowq_test_common INTERFACE $<TARGET_NAME_IF_EXISTS:rowq_relay> rowq_internal GTest::gtest)
target_include_directories(rowq_test_common INTERFACE
    ${PROJECT_SOURCE_DIR}/tests ${PROJECT_SOURCE_DIR}/cli)
target_compile_definitions(rowq_test_common INTERFACE
    ROWQ_WITH_POSTGRES=$<BOOL:${ROWQ_POSTGRES}>
    ROWQ_WITH_MYSQL=$<BOOL:${ROWQ_MYSQL}>
    ROWQ_WITH_SQLITE=$<BOOL:${ROWQ_SQLITE}>)
# Fixtures use the client libraries directly to verify what rowq did.
if(ROWQ_POSTGRES)
    target_link_libraries(rowq_test_common INTERFACE PkgConfig::libpq)
endif()
if(ROWQ_MYSQL)
    target_link_libraries(rowq_test_common INTERFACE PkgConfig::libmariadb)
endif()
if(ROWQ_SQLITE)
    target_link_libraries(rowq_test_common INTERFACE PkgConfig::sqlite3)
endif()

set_source_files_properties(${PROJECT_SOURCE_DIR}/tests/support/paths.cpp PROPERTIES
    COMPILE_DEFINITIONS "ROWQ_TEST_BIN_DIR=\"${ROWQ_TEST_BIN_DIR}\";ROWQ_CLI_PATH=\"${PROJECT_BINARY_DIR}/bin/rowq\";ROWQ_SOURCE_DIR=\"${PROJECT_SOURCE_DIR}\"")
file(GLOB support CONFIGURE_DEPENDS ${PROJECT_SOURCE_DIR}/tests/support/*.cpp)
add_library(rowq_test_support STATIC ${support})
rowq_target(rowq_test_support)
rowq_unity(rowq_test_support 1)
target_link_libraries(rowq_test_support PUBLIC rowq_test_common)

# Processes that tests start and kill, one executable per file.
file(GLOB processes CONFIGURE_DEPENDS ${PROJECT_SOURCE_DIR}/tests/processes/*.cpp)
set(helpers "")
foreach(source ${processes})
    cmake_path(GET source STEM name)
    add_executable(rowq_process_${name} ${source})
    rowq_target(rowq_process_${name})
    set_target_properties(rowq_process_${name} PROPERTIES
        OUTPUT_NAME ${name} RUNTIME_OUTPUT_DIRECTORY ${ROWQ_TEST_BIN_DIR})
    target_link_libraries(rowq_process_${name} PRIVATE rowq_test_support)
    list(APPEND helpers rowq_process_${name})
endforeach()
target_compile_definitions(rowq_process_static_broker PRIVATE
    ROWQ_WITH_METRICS=$<BOOL:${ROWQ_METRICS}> ROWQ_WITH_RELAY=$<BOOL:${ROWQ_RELAY}>)
target_link_libraries(rowq_process_static_broker PRIVATE $<TARGET_NAME_IF_EXISTS:rowq_metrics>)

# rowq_test_program(FOLDER TARGET UNITS SOURCE..)
function(rowq_test_program folder target units)
    add_executable(${target} ${ARGN})
    target_link_libraries(${target} PRIVATE rowq_test_support GTest::gtest_main)
    rowq_target(${target})
    # Tests mostly wait for databases, so optimization would only slow the build. Benchmarks must
    # not link these objects, because the linker could pick their unoptimized templates.
    target_compile_options(${target} PRIVATE -O0)
    rowq_unity(${target} ${units})
    if(ROWQ_RAPIDCHECK AND ROWQ_RAPIDCHECK_INCLUDE)
        target_include_directories(${target} SYSTEM PRIVATE ${ROWQ_RAPIDCHECK_INCLUDE})
        target_link_libraries(${target} PRIVATE ${ROWQ_RAPIDCHECK})
        target_compile_definitions(${target} PRIVATE ROWQ_WITH_RAPIDCHECK=1)
    endif()
    if(ROWQ_METRICS)
        target_link_libraries(${target} PRIVATE rowq_metrics)
        target_compile_definitions(${target} PRIVATE ROWQ_WITH_METRICS=1)
    endif()
    set_target_properties(${target} PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR}/tests)
    # tools/run-tests splits a program with the label `gtest` into its tests, named FOLDER.*.
    add_test(NAME ${folder}.${target} COMMAND ${target})
    set_tests_properties(${folder}.${target} PROPERTIES LABELS gtest)
endfunction()

foreach(folder unit golden contract faults model cli)
    file(GLOB ${folder}_tests CONFIGURE_DEPENDS ${PROJECT_SOURCE_DIR}/tests/${folder}/*.cpp)
endforeach()

# While editing: one program from the test files that match a regular expression, each compiled alone.
set(ROWQ_TEST_FILES "" CACHE STRING "Build only the test files that match, as rowq_selected")
if(ROWQ_TEST_FILES)
    set(selected ${unit_tests} ${golden_tests} ${contract_tests} ${faults_tests} ${model_tests})
    list(FILTER selected INCLUDE REGEX "${ROWQ_TEST_FILES}")
    add_executable(rowq_selected EXCLUDE_FROM_ALL ${selected})
    rowq_target(rowq_selected)
    target_link_libraries(rowq_selected PRIVATE rowq_test_support GTest::gtest_main)
    if(ROWQ_METRICS)
        target_link_libraries(rowq_selected PRIVATE rowq_metrics)
        target_compile_definitions(rowq_selected PRIVATE ROWQ_WITH_METRICS=1)
    endif()
    set_target_properties(rowq_selected PROPERTIES
        UNITY_BUILD OFF RUNTIME_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR}/tests)
endif()

# The contract tests that exercise threads, object lifetimes and the drivers' buffers the most.
set(core_tests admission advisory batches deferred failover file_locks handler_options job_types lease_takeover leases
    limits metrics mysql_parameters operating partition_keys postgres_driver row_lock receiver relay schedules
    shutdown sqlite_writer steps stopping transactions wake_ups worker_pools workflow)
list(TRANSFORM core_tests REPLACE ".+" "${PROJECT_SOURCE_DIR}/tests/contract/\\0_test.cpp")
list(REMOVE_ITEM contract_tests ${core_tests})
if(NOT ROWQ_RELAY)
    list(FILTER core_tests EXCLUDE REGEX /relay_test)
endif()

rowq_test_program(unit rowq_unit 1 ${unit_tests})
rowq_test_program(golden rowq_golden 1 ${golden_tests})
rowq_test_program(contract rowq_contract_core 1 ${core_tests})
rowq_test_program(contract rowq_contract 3 ${contract_tests})
foreach(bridge ${rowq_bridges})
    string(TOUPPER ${bridge} name)
    foreach(target rowq_contract rowq_selected)
        if(TARGET ${target})
            target_link_libraries(${target} PRIVATE rowq_bridge_${bridge})
            target_compile_definitions(${target} PRIVATE ROWQ_WITH_${name}=1)
        endif()
    endforeach()
endforeach()
rowq_test_program(faults rowq_faults 1 ${faults_tests})
rowq_test_program(model rowq_model 1 ${model_tests})
add_dependencies(rowq_contract ${helpers})
add_dependencies(rowq_model rowq_process_model_worker)
# The sanitizer stages build only the core tests, so those omit the processes that they never start.
set(core_helpers ${helpers})
list(FILTER core_helpers EXCLUDE REGEX "_(measured_.*|model_worker|other_mysql_library|refusing_kernel|sqlite_rows)$")
add_dependencies(rowq_contract_core ${core_helpers})
add_dependencies(rowq_faults ${core_helpers})
if(TARGET rowq_cli)
    rowq_test_program(cli rowq_cli_tests 1 ${cli_tests})
    target_link_libraries(rowq_cli_tests PRIVATE rowq_cli_core)
    add_dependencies(rowq_cli_tests rowq_cli ${helpers})
    add_test(NAME cli.option_names
        COMMAND ${PROJECT_SOURCE_DIR}/tests/cli/option_names.py $<TARGET_FILE:rowq_cli>)
    add_test(NAME cli.push_options
        COMMAND ${PROJECT_SOURCE_DIR}/tests/cli/push_options.py $<TARGET_FILE:rowq_cli>)
    add_test(NAME cli.interfaces
        COMMAND ${PROJECT_SOURCE_DIR}/tests/interfaces/check $<TARGET_FILE:rowq_cli>)
    foreach(subject Protocol Stopping Replacement Claims ClaimsWithRowLocks ClaimsWithAdvisoryLocks
            Service DefaultGrace Configuration)
        add_test(NAME resident.${subject} COMMAND
            ${PROJECT_SOURCE_DIR}/tests/resident/supervisor_test.py $<TARGET_FILE:rowq_cli> ${subject})
    endforeach()
endif()

# What the stages check-asan and check-tsan build and run. Their -slow stages cover the rest.
add_custom_target(core_tests)
add_dependencies(core_tests rowq_contract_core rowq_faults)
set_property(TEST contract.rowq_contract_core faults.rowq_faults APPEND PROPERTY LABELS core)

# Built only by `tools/stages soak`.
file(GLOB soak CONFIGURE_DEPENDS ${PROJECT_SOURCE_DIR}/tests/soak/*.cpp)
add_executable(rowq_soak EXCLUDE_FROM_ALL ${soak})
rowq_target(rowq_soak)
rowq_unity(rowq_soak 1)
target_link_libraries(rowq_soak PRIVATE rowq_test_support GTest::gtest_main)
set_target_properties(rowq_soak PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR}/tests)
add_dependencies(rowq_soak rowq_process_worker rowq_process_workflow_worker)

# Built only by tests/opentelemetry/run, which installs the SDK first. The SDK's folder also has its
# own versions of other libraries, so its headers are searched last.
set(sdk ${PROJECT_BINARY_DIR}/opentelemetry)
add_executable(rowq_opentelemetry EXCLUDE_FROM_ALL ${PROJECT_SOURCE_DIR}/tests/opentelemetry/spans_test.cpp)
rowq_target(rowq_opentelemetry)
target_compile_options(rowq_opentelemetry PRIVATE -O0 -idirafter ${sdk}/include)
target_link_directories(rowq_opentelemetry PRIVATE ${sdk}/lib)
target_link_libraries(rowq_opentelemetry PRIVATE rowq_test_support GTest::gtest_main
    opentelemetry_trace opentelemetry_exporter_in_memory opentelemetry_resources opentelemetry_common)
set_target_properties(rowq_opentelemetry PROPERTIES
    UNITY_BUILD OFF RUNTIME_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR}/tests)

# Built only by `tools/stages test-clusters`.
file(GLOB clusters CONFIGURE_DEPENDS ${PROJECT_SOURCE_DIR}/tests/clusters/*.cpp)
add_executable(rowq_clusters EXCLUDE_FROM_ALL ${clusters})
rowq_target(rowq_clusters)
rowq_unity(rowq_clusters 1)
target_compile_options(rowq_clusters PRIVATE -O0)
target_link_libraries(rowq_clusters PRIVATE rowq_test_support)
set_target_properties(rowq_clusters PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR}/tests)
add_dependencies(rowq_clusters rowq_process_worker)
add_executable(rowq_cluster_features EXCLUDE_FROM_ALL
    ${PROJECT_SOURCE_DIR}/tests/clusters/features/several_writers_test.cpp)
rowq_target(rowq_cluster_features)
target_compile_options(rowq_cluster_features PRIVATE -O0)
target_link_libraries(rowq_cluster_features PRIVATE rowq_test_support GTest::gtest_main)
set_target_properties(rowq_cluster_features PROPERTIES
    UNITY_BUILD OFF RUNTIME_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR}/tests)
add_dependencies(rowq_clusters rowq_cluster_features)

# The benchmarks share the tests' fixtures. The target `benchmarks` builds them; the default does not.
if(ROWQ_SANITIZE OR NOT (ROWQ_POSTGRES AND ROWQ_MYSQL AND ROWQ_SQLITE))
    return()
endif()
add_custom_target(benchmarks)

# rowq_bench_program(NAME SOURCE..) makes bench/NAME in the build folder, from sources below bench/.
function(rowq_bench_program name)
    list(TRANSFORM ARGN PREPEND ${PROJECT_SOURCE_DIR}/bench/)
    add_executable(rowq_bench_${name} EXCLUDE_FROM_ALL ${ARGN})
    add_dependencies(benchmarks rowq_bench_${name})
    rowq_target(rowq_bench_${name})
    target_include_directories(rowq_bench_${name} PRIVATE ${PROJECT_SOURCE_DIR}/bench)
    target_link_libraries(rowq_bench_${name} PRIVATE rowq_test_support)
    set_target_properties(rowq_bench_${name} PROPERTIES
        OUTPUT_NAME ${name} RUNTIME_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR}/bench UNITY_BUILD OFF)
endfunction()

rowq_bench_program(client programs/client.cpp)
rowq_bench_program(relay programs/relay.cpp)
rowq_bench_program(sql programs/sql.cpp)
rowq_bench_program(plain_loop baselines/plain_loop.cpp)
rowq_bench_program(baseline baselines/main.cpp baselines/mysql.cpp baselines/postgres.cpp baselines/sqlite.cpp)

# The count of instructions needs an optimised library, so only the stage `test-instructions` builds it.
add_executable(rowq_instructions EXCLUDE_FROM_ALL ${PROJECT_SOURCE_DIR}/tests/counts/instructions_test.cpp)
rowq_target(rowq_instructions)
target_link_libraries(rowq_instructions PRIVATE rowq_test_support GTest::gtest_main)
add_dependencies(rowq_instructions rowq_process_measured_worker)
