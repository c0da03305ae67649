# The test programs, the processes that they start, and the benchmarks.

rowq_need(GTest GTest::gtest libgtest-dev)
find_path(ROWQ_RAPIDCHECK_INCLUDE rapidcheck.h)
find_library(ROWQ_RAPIDCHECK rapidcheck)

set(ROWQ_TEST_BIN_DIR ${PROJECT_BINARY_DIR}/tests/bin)

# Include paths and driver definitions for all test sources.
add_library(rowq_test_common INTERFACE)
target_link_libraries(rowq_test_common INTERFACE rowq_internal GTest::gtest)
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
# The fixtures need only the core. rowq_test_support adds the rest, and rowq::rowq.
file(GLOB fixtures CONFIGURE_DEPENDS ${PROJECT_SOURCE_DIR}/tests/support/*.cpp)
set(support ${PROJECT_SOURCE_DIR}/tests/support/operation_statements.cpp)
list(REMOVE_ITEM fixtures ${support})
add_library(rowq_test_fixtures STATIC ${fixtures})
rowq_target(rowq_test_fixtures)
rowq_unity(rowq_test_fixtures 1)
target_link_libraries(rowq_test_fixtures PUBLIC rowq_test_common)
add_library(rowq_test_support STATIC ${support})
rowq_target(rowq_test_support)
target_link_libraries(rowq_test_support PUBLIC rowq_test_fixtures $<TARGET_NAME_IF_EXISTS:rowq_relay> rowq)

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

# What the sources of the tests need, apart from a library of rowq.
add_library(rowq_test_options INTERFACE)
target_link_libraries(rowq_test_options INTERFACE rowq_test_fixtures GTest::gtest_main)
# Tests mostly wait for databases, so optimization would only slow the build. Benchmarks must
# not link these objects, because the linker could pick their unoptimized templates.
target_compile_options(rowq_test_options INTERFACE -O0)
if(ROWQ_RAPIDCHECK AND ROWQ_RAPIDCHECK_INCLUDE)
    target_include_directories(rowq_test_options SYSTEM INTERFACE ${ROWQ_RAPIDCHECK_INCLUDE})
    target_link_libraries(rowq_test_options INTERFACE ${ROWQ_RAPIDCHECK})
    target_compile_definitions(rowq_test_options INTERFACE ROWQ_WITH_RAPIDCHECK=1)
endif()

function(rowq_link_features target)
    target_link_libraries(${target} PRIVATE rowq_test_support)
    if(ROWQ_METRICS)
        target_link_libraries(${target} PRIVATE rowq_metrics)
        target_compile_definitions(${target} PRIVATE ROWQ_WITH_METRICS=1)
    endif()
endfunction()

# rowq_test_executable(TARGET SOURCE..): links rowq::rowq. The sources may include $<TARGET_OBJECTS:..>.
function(rowq_test_executable target)
    add_executable(${target} ${ARGN})
    rowq_target(${target})
    target_link_libraries(${target} PRIVATE rowq_test_options)
    rowq_link_features(${target})
    set_target_properties(${target} PROPERTIES
        UNITY_BUILD_MODE GROUP RUNTIME_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR}/tests)
endfunction()

# rowq_test_program(KIND TARGET UNITS SOURCE..): tools/run-tests splits it into its tests, named KIND.*.
function(rowq_test_program kind target units)
    rowq_test_executable(${target} ${ARGN})
    rowq_unity(${target} ${units})
    add_test(NAME ${kind}.${target} COMMAND ${target})
    set_tests_properties(${kind}.${target} PROPERTIES LABELS gtest)
endfunction()

# rowq_core_test_objects(TARGET UNITS SOURCE..): tests of the core, compiled once for the whole suite and for their part.
function(rowq_core_test_objects target units)
    add_library(${target} OBJECT EXCLUDE_FROM_ALL ${ARGN})
    rowq_target(${target})
    rowq_unity(${target} ${units})
    target_link_libraries(${target} PRIVATE rowq_test_options)
endfunction()

function(rowq_link_bridges target)
    foreach(bridge ${rowq_bridges})
        string(TOUPPER ${bridge} name)
        target_link_libraries(${target} PRIVATE rowq_bridge_${bridge})
        target_compile_definitions(${target} PRIVATE ROWQ_WITH_${name}=1)
    endforeach()
endfunction()

# Each part of rowq has a folder of tests, with one folder for each kind.
set(tests ${PROJECT_SOURCE_DIR}/tests)
foreach(kind unit contract faults)
    file(GLOB core_${kind}_tests CONFIGURE_DEPENDS ${tests}/core/${kind}/*.cpp)
    file(GLOB combined_${kind}_tests CONFIGURE_DEPENDS ${tests}/combined/${kind}/*.cpp)
    file(GLOB ${kind}_tests CONFIGURE_DEPENDS ${tests}/features/*/${kind}/*.cpp ${tests}/operations/${kind}/*.cpp)
endforeach()
foreach(folder golden model cli)
    file(GLOB ${folder}_tests CONFIGURE_DEPENDS ${tests}/${folder}/*.cpp)
endforeach()
if(NOT ROWQ_RELAY)
    list(FILTER combined_contract_tests EXCLUDE REGEX /relay_test)
endif()

# While editing: one program from the test files that match a regular expression, each compiled alone.
set(ROWQ_TEST_FILES "" CACHE STRING "Build only the test files that match, as rowq_selected")
if(ROWQ_TEST_FILES)
    set(selected ${core_unit_tests} ${core_contract_tests}
        ${combined_unit_tests} ${combined_contract_tests} ${combined_faults_tests}
        ${unit_tests} ${golden_tests} ${contract_tests} ${faults_tests} ${model_tests})
    list(FILTER selected INCLUDE REGEX "${ROWQ_TEST_FILES}")
    rowq_test_executable(rowq_selected EXCLUDE_FROM_ALL ${selected})
    rowq_link_bridges(rowq_selected)
    set_target_properties(rowq_selected PROPERTIES UNITY_BUILD OFF)
endif()

# The contract tests that exercise threads, object lifetimes and the drivers' buffers the most. They are a
# program of their own, because the stages check-asan and check-tsan build only them and the fault tests.
set(sanitized admission advisory batches deferred failover file_locks handler_options job_types lease_takeover leases
    limits metrics mysql_parameters operating partition_keys postgres_driver row_lock receiver relay schedules
    shutdown sqlite_writer steps stopping transactions wake_ups worker_pools workflow)
list(JOIN sanitized "|" sanitized)
foreach(list core_contract_tests combined_contract_tests contract_tests)
    set(sanitized_${list} ${${list}})
    list(FILTER sanitized_${list} INCLUDE REGEX "/(${sanitized})_test\\.cpp$")
    list(REMOVE_ITEM ${list} ${sanitized_${list}})
endforeach()

rowq_core_test_objects(rowq_core_unit_objects 1 ${core_unit_tests})
rowq_core_test_objects(rowq_core_contract_objects 1 ${core_contract_tests})
rowq_core_test_objects(rowq_core_sanitized_objects 1 ${sanitized_core_contract_tests})

foreach(kind unit contract faults)
    rowq_core_test_objects(rowq_combined_${kind}_objects 1 ${combined_${kind}_tests})
endforeach()
rowq_core_test_objects(rowq_combined_sanitized_objects 1 ${sanitized_combined_contract_tests})
foreach(kind unit contract sanitized faults)
    rowq_link_features(rowq_combined_${kind}_objects)
endforeach()
rowq_link_bridges(rowq_combined_contract_objects)

rowq_test_program(unit rowq_unit 1 ${unit_tests})
target_link_libraries(rowq_unit PRIVATE rowq_core_unit_objects rowq_combined_unit_objects)
rowq_test_program(golden rowq_golden 1 ${golden_tests})
add_test(NAME golden.frozen_files COMMAND ${tests}/stored/check)
rowq_test_program(contract rowq_contract_sanitized 1 ${sanitized_contract_tests})
target_link_libraries(rowq_contract_sanitized PRIVATE rowq_core_sanitized_objects rowq_combined_sanitized_objects)
rowq_test_program(contract rowq_contract 1 ${contract_tests})
target_link_libraries(rowq_contract PRIVATE rowq_core_contract_objects rowq_combined_contract_objects)
rowq_link_bridges(rowq_contract)
rowq_test_program(faults rowq_faults 1 ${faults_tests})
target_link_libraries(rowq_faults PRIVATE rowq_combined_faults_objects)
rowq_test_program(model rowq_model 1 ${model_tests})
add_dependencies(rowq_contract ${helpers})
add_dependencies(rowq_model rowq_process_model_worker)
# The sanitizer stages do not build the processes that their tests never start.
set(common_helpers ${helpers})
list(FILTER common_helpers EXCLUDE REGEX "_(measured_.*|model_worker|other_mysql_library|refusing_kernel|sqlite_rows)$")
add_dependencies(rowq_contract_sanitized ${common_helpers})
add_dependencies(rowq_faults ${common_helpers})

# `make test PART=NAME` builds the target tests_NAME, which is one program for each kind of that part's tests.
function(rowq_add_to_part part kind target)
    if(NOT TARGET tests_${part})
        add_custom_target(tests_${part})
    endif()
    add_dependencies(tests_${part} ${target})
    set_target_properties(${target} PROPERTIES
        OUTPUT_NAME ${kind} RUNTIME_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR}/tests/parts/${part})
endfunction()

file(GLOB parts CONFIGURE_DEPENDS ${tests}/features/*)
foreach(folder ${parts} ${tests}/operations)
    cmake_path(GET folder FILENAME part)
    foreach(kind unit contract faults)
        file(GLOB sources CONFIGURE_DEPENDS ${folder}/${kind}/*.cpp)
        if(sources)
            rowq_test_executable(rowq_${part}_${kind} EXCLUDE_FROM_ALL ${sources})
            rowq_add_to_part(${part} ${kind} rowq_${part}_${kind})
        endif()
    endforeach()
    if(TARGET rowq_${part}_faults)
        add_dependencies(tests_${part} rowq_process_worker rowq_process_workflow_worker)
    endif()
endforeach()

# The part `core_alone` links rowq::core, and has the tests of what that library refuses.
add_executable(rowq_core_unit EXCLUDE_FROM_ALL $<TARGET_OBJECTS:rowq_core_unit_objects>)
add_executable(rowq_core_contract EXCLUDE_FROM_ALL ${tests}/core/refusals_test.cpp
    $<TARGET_OBJECTS:rowq_core_contract_objects> $<TARGET_OBJECTS:rowq_core_sanitized_objects>)
foreach(kind unit contract)
    rowq_target(rowq_core_${kind})
    target_link_libraries(rowq_core_${kind} PRIVATE rowq_test_options rowq_test_fixtures rowq_core)
    rowq_add_to_part(core_alone ${kind} rowq_core_${kind})
endforeach()
add_dependencies(tests_core_alone ${helpers})

# The part `core` adds the tests that need features to exercise the core, such as the simulation of a fleet.
foreach(kind unit contract faults)
    rowq_test_executable(rowq_combined_${kind} EXCLUDE_FROM_ALL $<TARGET_OBJECTS:rowq_combined_${kind}_objects>)
    rowq_add_to_part(core ${kind} rowq_combined_${kind})
endforeach()
target_link_libraries(rowq_combined_contract PRIVATE rowq_combined_sanitized_objects)
rowq_link_bridges(rowq_combined_contract)
add_dependencies(tests_core tests_core_alone)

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
            Replays Service DefaultGrace Configuration)
        add_test(NAME resident.${subject} COMMAND
            ${PROJECT_SOURCE_DIR}/tests/resident/supervisor_test.py $<TARGET_FILE:rowq_cli> ${subject})
    endforeach()
endif()

# What the stages check-asan and check-tsan build and run. check-sanitizers covers the rest.
add_custom_target(sanitized_tests)
add_dependencies(sanitized_tests rowq_contract_sanitized rowq_faults)
set_property(TEST contract.rowq_contract_sanitized faults.rowq_faults APPEND PROPERTY LABELS sanitized)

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

# The count of instructions needs an optimised library, so only the stage `check-optimised` builds it.
add_executable(rowq_instructions EXCLUDE_FROM_ALL ${PROJECT_SOURCE_DIR}/tests/counts/instructions_test.cpp)
rowq_target(rowq_instructions)
target_link_libraries(rowq_instructions PRIVATE rowq_test_support GTest::gtest_main)
add_dependencies(rowq_instructions rowq_process_measured_worker)
