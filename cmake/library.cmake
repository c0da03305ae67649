# The library. Each driver has its own folder, which is left out if the driver is disabled.

file(GLOB_RECURSE rowq_sources CONFIGURE_DEPENDS ${PROJECT_SOURCE_DIR}/src/*.cpp)
list(FILTER rowq_sources EXCLUDE REGEX "/src/operations/metrics/[^/]*$")   # see metrics.cmake
list(FILTER rowq_sources EXCLUDE REGEX "/src/handlers/")   # see handlers.cmake
if(CMAKE_SYSTEM_NAME STREQUAL "Linux" AND NOT ROWQ_POSIX)
    list(FILTER rowq_sources EXCLUDE REGEX "/src/core/foundation/platform/posix/")
else()
    list(FILTER rowq_sources EXCLUDE REGEX "/src/core/foundation/platform/linux/")
endif()
if(NOT ROWQ_POSTGRES)
    list(FILTER rowq_sources EXCLUDE REGEX "/src/core/storage/db/postgres/")
endif()
if(NOT ROWQ_MYSQL)
    list(FILTER rowq_sources EXCLUDE REGEX "/src/core/storage/db/mysql/")
endif()
if(NOT ROWQ_SQLITE)
    list(FILTER rowq_sources EXCLUDE REGEX "/src/core/storage/db/sqlite/")
endif()
if(NOT rowq_sources)   # CMake requires at least one source
    file(CONFIGURE OUTPUT ${PROJECT_BINARY_DIR}/empty.cpp CONTENT "")
    set(rowq_sources ${PROJECT_BINARY_DIR}/empty.cpp)
endif()

add_library(rowq STATIC ${rowq_sources})
rowq_library(rowq)
rowq_define_drivers(rowq)
set_source_files_properties(${PROJECT_SOURCE_DIR}/src/core/foundation/base/version.cpp PROPERTIES
    COMPILE_DEFINITIONS ROWQ_VERSION="${rowq_version}")
rowq_unity_by_folder(rowq ${PROJECT_SOURCE_DIR}/src)
target_include_directories(rowq
    PUBLIC $<BUILD_INTERFACE:${PROJECT_SOURCE_DIR}/include>
        $<INSTALL_INTERFACE:${CMAKE_INSTALL_INCLUDEDIR}>
    PRIVATE ${PROJECT_SOURCE_DIR}/src)
target_link_libraries(rowq
    PUBLIC nlohmann_json::nlohmann_json   # header only: the opt-in codec header needs it
    PRIVATE fmt::fmt ${rowq_cctz} tomlplusplus::tomlplusplus Threads::Threads ${CMAKE_DL_LIBS}
        ${rowq_driver_targets})

# Gives the tests and the benchmarks access to the internal headers in src/.
add_library(rowq_internal INTERFACE)
target_link_libraries(rowq_internal INTERFACE rowq fmt::fmt Threads::Threads)
target_include_directories(rowq_internal INTERFACE ${PROJECT_SOURCE_DIR}/src)
