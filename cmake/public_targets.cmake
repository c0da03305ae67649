# Defines rowq::core, rowq::rowq and its optional components, the targets that other projects link.
#
# The static libraries are always built, because the CLI and the tests call internal functions.
# With BUILD_SHARED_LIBS, the same object files are also linked into shared libraries.

# rowq_public_target(NAME STATIC_TARGET): also sets rowq_public_NAME to the target to install.
function(rowq_public_target name static)
    set(target ${static})
    if(BUILD_SHARED_LIBS)
        set(target ${static}_shared)
        set(exports ${PROJECT_SOURCE_DIR}/cmake/exports.map)
        set_target_properties(${static} PROPERTIES
            CXX_VISIBILITY_PRESET hidden VISIBILITY_INLINES_HIDDEN ON)
        add_library(${target} SHARED $<TARGET_OBJECTS:${static}>)
        add_dependencies(${target} ${static})
        if(name MATCHES "^(core|rowq)$")
            target_sources(${target} PRIVATE $<TARGET_OBJECTS:rowq_core_objects>)
        endif()
        # Any release may change the ABI (docs/reference/compatibility.md), so each has its own
        # SONAME.
        set_target_properties(${target} PROPERTIES OUTPUT_NAME ${static} VERSION ${rowq_version}
            LINKER_LANGUAGE CXX LINK_DEPENDS ${exports})
        if(NOT APPLE)   # its linker has neither option
            target_link_options(${target} PRIVATE LINKER:--version-script=${exports}
                $<$<NOT:$<BOOL:${ROWQ_SANITIZE}>>:LINKER:--no-undefined>)
        endif()
        get_target_property(libraries ${static} LINK_LIBRARIES)
        list(REMOVE_ITEM libraries rowq rowq_relay)
        target_link_libraries(${target} PRIVATE ${libraries})
    endif()
    if(NOT PROJECT_IS_TOP_LEVEL AND NOT ROWQ_INSTALL)   # a parent builds only what it links
        set_target_properties(${static} ${target} PROPERTIES EXCLUDE_FROM_ALL ON)
    endif()
    set_target_properties(${target} PROPERTIES EXPORT_NAME ${name})
    add_library(rowq::${name} ALIAS ${target})
    set(rowq_public_${name} ${target} PARENT_SCOPE)
endfunction()

set(rowq_libraries core)
rowq_public_target(core rowq_core)
if(ROWQ_FEATURES)
    list(APPEND rowq_libraries rowq)
    rowq_public_target(rowq rowq)
endif()
if(BUILD_SHARED_LIBS)
    set_target_properties(rowq_core_objects PROPERTIES
        CXX_VISIBILITY_PRESET hidden VISIBILITY_INLINES_HIDDEN ON)
endif()
foreach(name ${rowq_libraries})
    set(target ${rowq_public_${name}})
    # The two libraries define the same functions. CMake refuses a target that links both, because they
    # disagree on this property. It does not look at the PRIVATE dependencies of another library.
    set_target_properties(${target} PROPERTIES
        COMPATIBLE_INTERFACE_STRING LINK_ONLY_ONE_OF_ROWQ_AND_CORE
        INTERFACE_LINK_ONLY_ONE_OF_ROWQ_AND_CORE rowq::${name})
    if(BUILD_SHARED_LIBS)
        get_target_property(rowq_includes rowq_core INTERFACE_INCLUDE_DIRECTORIES)
        target_include_directories(${target} INTERFACE ${rowq_includes})
        target_compile_features(${target} INTERFACE cxx_std_20)
        target_link_libraries(${target} INTERFACE nlohmann_json::nlohmann_json)
    endif()
endforeach()

set(rowq_components ${rowq_relays})
if(ROWQ_METRICS)
    list(APPEND rowq_components metrics)
endif()
foreach(name ${rowq_components})
    rowq_public_target(${name} rowq_${name})
    string(REGEX REPLACE "_[a-z]+$" "" rowq_${name}_base rowq_${name})   # rowq, or rowq_relay for a sink
    if(BUILD_SHARED_LIBS)
        target_link_libraries(rowq_${name}_shared PUBLIC ${rowq_${name}_base}_shared)
    endif()
endforeach()
