# rowq::metrics, an optional library of its own, so that rowq::rowq does not need prometheus-cpp.

if(NOT ROWQ_METRICS)
    return()
endif()
# prometheus-cpp's CMake package would also require its HTTP server and client.
set(rowq_metrics_modules prometheus-cpp-core)
pkg_check_modules(rowq_metrics_client QUIET IMPORTED_TARGET ${rowq_metrics_modules})
if(NOT rowq_metrics_client_FOUND)
    message(STATUS "ROWQ_METRICS is off: install the Debian package prometheus-cpp-dev to build it")
    set(ROWQ_METRICS OFF)
    return()
endif()

file(GLOB rowq_metrics_sources CONFIGURE_DEPENDS ${PROJECT_SOURCE_DIR}/src/operations/metrics/*.cpp)
add_library(rowq_metrics STATIC ${rowq_metrics_sources})
rowq_library(rowq_metrics)
rowq_unity(rowq_metrics 1)
target_include_directories(rowq_metrics PRIVATE ${PROJECT_SOURCE_DIR}/src)
target_link_libraries(rowq_metrics
    PUBLIC rowq
    PRIVATE PkgConfig::rowq_metrics_client fmt::fmt Threads::Threads)
