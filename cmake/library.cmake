# The two libraries, which are alternatives: rowq_core is the queue itself, and rowq also has the features and the
# operations. The core is compiled once for both.

file(GLOB_RECURSE rowq_core_sources CONFIGURE_DEPENDS ${PROJECT_SOURCE_DIR}/src/core/*.cpp)
if(CMAKE_SYSTEM_NAME STREQUAL "Linux" AND NOT ROWQ_POSIX)
    list(FILTER rowq_core_sources EXCLUDE REGEX "/src/core/foundation/platform/posix/")
else()
    list(FILTER rowq_core_sources EXCLUDE REGEX "/src/core/foundation/platform/linux/")
endif()
foreach(driver postgres mysql sqlite)   # each has its own folder
    string(TOUPPER ROWQ_${driver} option)
    if(NOT ${option})
        list(FILTER rowq_core_sources EXCLUDE REGEX "/src/core/storage/db/${driver}/")
    endif()
endforeach()
set(rowq_core_only_source ${PROJECT_SOURCE_DIR}/src/core/engine/broker/core_only.cpp)
list(REMOVE_ITEM rowq_core_sources ${rowq_core_only_source})

file(GLOB_RECURSE rowq_feature_sources CONFIGURE_DEPENDS
    ${PROJECT_SOURCE_DIR}/src/features/*.cpp ${PROJECT_SOURCE_DIR}/src/operations/*.cpp)
list(FILTER rowq_feature_sources EXCLUDE REGEX "/src/operations/metrics/[^/]*$")   # see metrics.cmake

# What the three targets below have in common.
function(rowq_library_part target)
    rowq_library(${target})
    rowq_define_drivers(${target})
    rowq_unity_by_folder(${target} ${PROJECT_SOURCE_DIR}/src)
    target_include_directories(${target}
        PUBLIC $<BUILD_INTERFACE:${PROJECT_SOURCE_DIR}/include>
            $<INSTALL_INTERFACE:${CMAKE_INSTALL_INCLUDEDIR}>
        PRIVATE ${PROJECT_SOURCE_DIR}/src)
    target_link_libraries(${target}
        PUBLIC nlohmann_json::nlohmann_json   # header only: the opt-in codec header needs it
        PRIVATE fmt::fmt Threads::Threads ${CMAKE_DL_LIBS} ${rowq_driver_targets})
endfunction()

add_library(rowq_core_objects OBJECT EXCLUDE_FROM_ALL ${rowq_core_sources})
rowq_library_part(rowq_core_objects)
set_source_files_properties(${PROJECT_SOURCE_DIR}/src/core/foundation/base/version.cpp PROPERTIES
    COMPILE_DEFINITIONS ROWQ_VERSION="${rowq_version}")

add_library(rowq_core STATIC ${rowq_core_only_source})
rowq_library_part(rowq_core)
target_sources(rowq_core PRIVATE $<TARGET_OBJECTS:rowq_core_objects>)

if(ROWQ_FEATURES)
    add_library(rowq STATIC ${rowq_feature_sources})
    rowq_library_part(rowq)
    target_sources(rowq PRIVATE $<TARGET_OBJECTS:rowq_core_objects>)
    target_link_libraries(rowq PRIVATE ${rowq_cctz} tomlplusplus::tomlplusplus)
endif()

# Gives the tests and the benchmarks access to the internal headers in src/. They link a library themselves.
add_library(rowq_internal INTERFACE)
target_link_libraries(rowq_internal INTERFACE nlohmann_json::nlohmann_json fmt::fmt Threads::Threads)
target_include_directories(rowq_internal INTERFACE ${PROJECT_SOURCE_DIR}/include ${PROJECT_SOURCE_DIR}/src)
