# Installation, in the components `runtime` (shared libraries), `development` and `cli`.

include(CMakePackageConfigHelpers)
set(rowq_config_dir ${CMAKE_INSTALL_LIBDIR}/cmake/rowq)

function(rowq_install_library target export)
    install(TARGETS ${target} EXPORT ${export}
        LIBRARY COMPONENT runtime NAMELINK_COMPONENT development
        ARCHIVE COMPONENT development)
    install(EXPORT ${export} NAMESPACE rowq:: DESTINATION ${rowq_config_dir} COMPONENT development)
endfunction()

# Installs NAME.pc. `pc_requires` and `pc_libs` are lists.
function(rowq_install_pkg_config pc_name pc_description pc_requires pc_libs)
    # `cmake --install --prefix` can change the prefix later, so it is relative to the file.
    # pkg-config omits the system's folders from its output only if they are spelled out.
    set(pc_prefix /usr)
    if(NOT CMAKE_INSTALL_PREFIX STREQUAL "/usr")
        file(RELATIVE_PATH up ${CMAKE_INSTALL_FULL_LIBDIR}/pkgconfig ${CMAKE_INSTALL_PREFIX})
        string(REGEX REPLACE "/$" "" pc_prefix "\${pcfiledir}/${up}")
    endif()
    cmake_path(APPEND pc_includedir "\${prefix}" ${CMAKE_INSTALL_INCLUDEDIR})
    cmake_path(APPEND pc_libdir "\${prefix}" ${CMAKE_INSTALL_LIBDIR})
    list(JOIN pc_requires ", " pc_requires)
    list(JOIN pc_libs " " pc_libs)
    configure_file(${PROJECT_SOURCE_DIR}/cmake/rowq.pc.in ${pc_name}.pc @ONLY)
    install(FILES ${PROJECT_BINARY_DIR}/${pc_name}.pc
        DESTINATION ${CMAKE_INSTALL_LIBDIR}/pkgconfig COMPONENT development)
endfunction()

foreach(name ${rowq_libraries})
    rowq_install_library(${rowq_public_${name}} rowq_${name}Targets)
endforeach()
install(DIRECTORY ${PROJECT_SOURCE_DIR}/include/ TYPE INCLUDE COMPONENT development)

configure_package_config_file(${PROJECT_SOURCE_DIR}/cmake/rowqConfig.cmake.in
    ${PROJECT_BINARY_DIR}/rowqConfig.cmake INSTALL_DESTINATION ${rowq_config_dir})
write_basic_package_version_file(${PROJECT_BINARY_DIR}/rowqConfigVersion.cmake
    COMPATIBILITY SameMajorVersion)
install(FILES ${PROJECT_BINARY_DIR}/rowqConfig.cmake ${PROJECT_BINARY_DIR}/rowqConfigVersion.cmake
    DESTINATION ${rowq_config_dir} COMPONENT development)

# Only one kind of library is installed. If it is static, every program must link its dependencies,
# so they are not private: `pkg-config --libs` works without `--static`.
set(rowq_requires nlohmann_json)
set(rowq_libs "")
if(NOT BUILD_SHARED_LIBS)
    list(APPEND rowq_requires fmt ${rowq_driver_modules})
    list(APPEND rowq_libs -pthread)
    if(CMAKE_DL_LIBS)
        list(APPEND rowq_libs -l${CMAKE_DL_LIBS})
    endif()
endif()
rowq_install_pkg_config(rowq-core "${PROJECT_DESCRIPTION}, without the optional features"
    "${rowq_requires}" "-lrowq_core;${rowq_libs}")
if(ROWQ_FEATURES)
    if(NOT BUILD_SHARED_LIBS)
        list(APPEND rowq_requires tomlplusplus)
        cmake_path(GET ROWQ_CCTZ PARENT_PATH rowq_cctz_dir)
        list(PREPEND rowq_libs -L${rowq_cctz_dir} -lcctz)
        install(FILES ${PROJECT_SOURCE_DIR}/cmake/cctz.cmake
            DESTINATION ${rowq_config_dir} COMPONENT development)
    endif()
    rowq_install_pkg_config(rowq "${PROJECT_DESCRIPTION}" "${rowq_requires}" "-lrowq;${rowq_libs}")
endif()

# Each component is exported separately, so that other users do not need its dependencies.
foreach(name ${rowq_components})
    rowq_install_library(${rowq_public_${name}} rowq_${name}Targets)
    string(REPLACE "_" "-" module rowq_${name})
    string(REPLACE "_" "-" requires "${rowq_${name}_base} = ${PROJECT_VERSION}")
    if(NOT BUILD_SHARED_LIBS)
        list(APPEND requires ${rowq_${name}_modules})
    endif()
    rowq_install_pkg_config(${module} "The component ${name} of rowq" "${requires}" -lrowq_${name})
endforeach()

if(ROWQ_METRICS)
    install(DIRECTORY ${PROJECT_SOURCE_DIR}/monitoring
        DESTINATION ${CMAKE_INSTALL_DATADIR}/rowq COMPONENT cli)
endif()

if(ROWQ_CLI)
    install(TARGETS rowq_cli RUNTIME COMPONENT cli)
    install(FILES
        ${PROJECT_SOURCE_DIR}/packaging/rowq.service ${PROJECT_SOURCE_DIR}/packaging/rowq.toml
        DESTINATION ${CMAKE_INSTALL_DATADIR}/rowq COMPONENT cli)
    if(ROWQ_MAN_PAGES)
        install(DIRECTORY ${rowq_generated}/man/ TYPE MAN COMPONENT cli)
        install(DIRECTORY ${rowq_generated}/bash-completion ${rowq_generated}/zsh
            TYPE DATA COMPONENT cli)
    endif()
endif()
