# The CLI, built as <build>/bin/rowq.

file(GLOB_RECURSE rowq_cli_sources CONFIGURE_DEPENDS ${PROJECT_SOURCE_DIR}/cli/*.cpp)
if(NOT rowq_cli_sources)
    return()
endif()

rowq_need(CLI11 CLI11::CLI11 libcli11-dev)
if(NOT ROWQ_METRICS)
    message(FATAL_ERROR "The CLI needs ROWQ_METRICS and the Debian package prometheus-cpp-dev.")
endif()
rowq_need(Boost Boost::headers libboost-dev CONFIG)
rowq_need(CURL CURL::libcurl libcurl4-openssl-dev 7.80)
rowq_need(OpenSSL OpenSSL::Crypto libssl-dev COMPONENTS Crypto)

# The only user of Boost. It includes no public header, so it is rarely recompiled.
add_library(rowq_http STATIC ${PROJECT_SOURCE_DIR}/cli/http/server.cpp)
rowq_target(rowq_http)
target_include_directories(rowq_http PRIVATE ${PROJECT_SOURCE_DIR}/cli ${PROJECT_SOURCE_DIR}/src)
set_target_properties(rowq_http PROPERTIES UNITY_BUILD OFF)
target_link_libraries(rowq_http PRIVATE rowq Boost::headers Threads::Threads)

# Everything but main(), so that the fuzzers can link it.
list(FILTER rowq_cli_sources EXCLUDE REGEX "/(main|http/server)\\.cpp$")
add_library(rowq_cli_core STATIC ${rowq_cli_sources})
rowq_target(rowq_cli_core)
rowq_unity_by_folder(rowq_cli_core ${PROJECT_SOURCE_DIR}/cli)
rowq_define_drivers(rowq_cli_core)
# Of src/, the CLI may include only foundation/platform.
target_include_directories(rowq_cli_core PUBLIC ${PROJECT_SOURCE_DIR}/cli ${PROJECT_SOURCE_DIR}/src)
target_link_libraries(rowq_cli_core PUBLIC rowq fmt::fmt Threads::Threads rowq_metrics)
target_link_libraries(rowq_cli_core PUBLIC rowq_http PRIVATE CURL::libcurl OpenSSL::Crypto rowq_all_relays)

# The dashboard's files are compiled into the program.
find_file(ROWQ_CHART_JS chart.min.js DOC "Chart.js 3.9"
    PATHS /usr/share/javascript/chart.js ${PROJECT_SOURCE_DIR}/build/node_modules/chart.js/dist)
if(NOT ROWQ_CHART_JS)
    message(FATAL_ERROR "Chart.js was not found. Install the Debian package libjs-chart.js, "
        "or set ROWQ_CHART_JS to the chart.min.js of Chart.js 3.9.")
endif()
set(rowq_web ${PROJECT_SOURCE_DIR}/cli/dashboard/web)
file(GLOB_RECURSE rowq_assets CONFIGURE_DEPENDS
    ${rowq_web}/*.html ${rowq_web}/*.css ${rowq_web}/*.js ${rowq_web}/*.svg)
list(APPEND rowq_assets ${PROJECT_SOURCE_DIR}/cli/dashboard/openapi.json ${ROWQ_CHART_JS})
set(rowq_assets_source ${PROJECT_BINARY_DIR}/dashboard_assets.cpp)
add_custom_command(OUTPUT ${rowq_assets_source}
    COMMAND ${CMAKE_COMMAND} -DOUTPUT=${rowq_assets_source} -DROOT=${rowq_web}
        "-DFILES=${rowq_assets}" -P ${PROJECT_SOURCE_DIR}/cmake/embed.cmake
    DEPENDS ${rowq_assets} ${PROJECT_SOURCE_DIR}/cmake/embed.cmake
    VERBATIM)
set_source_files_properties(${rowq_assets_source} PROPERTIES
    SKIP_UNITY_BUILD_INCLUSION ON COMPILE_OPTIONS -Wno-overlength-strings)
target_sources(rowq_cli_core PRIVATE ${rowq_assets_source})

add_executable(rowq_cli ${PROJECT_SOURCE_DIR}/cli/main.cpp)
rowq_target(rowq_cli)
rowq_define_drivers(rowq_cli)
set_target_properties(rowq_cli PROPERTIES
    OUTPUT_NAME rowq RUNTIME_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR}/bin)
target_compile_definitions(rowq_cli PRIVATE ROWQ_VERSION="${rowq_version}")
target_link_libraries(rowq_cli PRIVATE rowq_cli_core CLI11::CLI11)
if(NOT ROWQ_OPTIMIZE_CLI)   # halves its compile time
    foreach(target rowq_http rowq_cli_core rowq_cli)
        target_compile_options(${target} PRIVATE -O0)
    endforeach()
endif()

if(ROWQ_MAN_PAGES)
    find_program(ROWQ_PYTHON python3)
    if(NOT ROWQ_PYTHON OR CMAKE_CROSSCOMPILING)
        message(WARNING "ROWQ_MAN_PAGES is off: it needs python3, and must be able to run the CLI.")
        set(ROWQ_MAN_PAGES OFF)
        return()
    endif()
    set(rowq_generated ${PROJECT_BINARY_DIR}/share)
    set(rowq_generator ${PROJECT_SOURCE_DIR}/packaging/generate)
    add_custom_command(OUTPUT ${rowq_generated}/man/man1/rowq.1
        COMMAND ${CMAKE_COMMAND} -E rm -rf ${rowq_generated}   # a command may have been removed
        COMMAND ${ROWQ_PYTHON} ${rowq_generator} $<TARGET_FILE:rowq_cli> ${rowq_generated}
        DEPENDS rowq_cli ${rowq_generator} ${PROJECT_SOURCE_DIR}/tools/site.d/cli_help.py
        VERBATIM)
    add_custom_target(rowq_man_pages ALL DEPENDS ${rowq_generated}/man/man1/rowq.1)
endif()
