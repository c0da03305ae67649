# The dashboard and the HTTP server: private libraries of the CLI.

if(NOT ROWQ_METRICS)
    rowq_report_missing("The CLI needs ROWQ_METRICS, and prometheus-cpp" "" prometheus-cpp-dev)
endif()
rowq_need(Boost Boost::headers libboost-dev CONFIG)

# The only user of Boost. It includes no public header, so it is rarely recompiled.
add_library(rowq_http STATIC ${PROJECT_SOURCE_DIR}/dashboard/http/server.cpp)
rowq_target(rowq_http)
target_include_directories(rowq_http PUBLIC ${PROJECT_SOURCE_DIR} PRIVATE ${PROJECT_SOURCE_DIR}/src)
set_target_properties(rowq_http PROPERTIES UNITY_BUILD OFF)
target_link_libraries(rowq_http PRIVATE rowq Boost::headers Threads::Threads)

file(GLOB rowq_dashboard_sources CONFIGURE_DEPENDS ${PROJECT_SOURCE_DIR}/dashboard/*.cpp)
add_library(rowq_dashboard STATIC ${rowq_dashboard_sources})
rowq_target(rowq_dashboard)
rowq_unity(rowq_dashboard 1)
target_link_libraries(rowq_dashboard PUBLIC rowq_http rowq_handlers rowq_metrics)

# The dashboard's files are compiled into the program.
find_file(ROWQ_CHART_JS chart.min.js DOC "Chart.js 3.9"
    PATHS /usr/share/javascript/chart.js ${PROJECT_SOURCE_DIR}/build/node_modules/chart.js/dist)
if(NOT ROWQ_CHART_JS)
    rowq_report_missing("The chart.min.js of Chart.js 3.9 (ROWQ_CHART_JS)" "" libjs-chart.js)
endif()
set(rowq_web ${PROJECT_SOURCE_DIR}/dashboard/web)
file(GLOB_RECURSE rowq_assets CONFIGURE_DEPENDS
    ${rowq_web}/*.html ${rowq_web}/*.css ${rowq_web}/*.js ${rowq_web}/*.svg)
list(APPEND rowq_assets ${PROJECT_SOURCE_DIR}/dashboard/openapi.json ${ROWQ_CHART_JS})
set(rowq_assets_source ${PROJECT_BINARY_DIR}/dashboard_assets.cpp)
add_custom_command(OUTPUT ${rowq_assets_source}
    COMMAND ${CMAKE_COMMAND} -DOUTPUT=${rowq_assets_source} -DROOT=${rowq_web}
        "-DFILES=${rowq_assets}" -P ${PROJECT_SOURCE_DIR}/cmake/embed.cmake
    DEPENDS ${rowq_assets} ${PROJECT_SOURCE_DIR}/cmake/embed.cmake
    VERBATIM)
set_source_files_properties(${rowq_assets_source} PROPERTIES
    SKIP_UNITY_BUILD_INCLUSION ON COMPILE_OPTIONS -Wno-overlength-strings)
target_sources(rowq_dashboard PRIVATE ${rowq_assets_source})
