# Installs the headers, the library and the package configuration for find_package(rowq).

include(CMakePackageConfigHelpers)
set(rowq_config_dir ${CMAKE_INSTALL_LIBDIR}/cmake/rowq)
configure_package_config_file(${PROJECT_SOURCE_DIR}/cmake/rowqConfig.cmake.in
    ${PROJECT_BINARY_DIR}/rowqConfig.cmake INSTALL_DESTINATION ${rowq_config_dir})
write_basic_package_version_file(${PROJECT_BINARY_DIR}/rowqConfigVersion.cmake
    COMPATIBILITY SameMinorVersion)

install(TARGETS rowq EXPORT rowqTargets ARCHIVE DESTINATION ${CMAKE_INSTALL_LIBDIR})
install(EXPORT rowqTargets NAMESPACE rowq:: DESTINATION ${rowq_config_dir})
if(ROWQ_METRICS)   # exported separately, so that other users do not need prometheus-cpp
    install(TARGETS rowq_metrics EXPORT rowqMetricsTargets ARCHIVE DESTINATION ${CMAKE_INSTALL_LIBDIR})
    install(EXPORT rowqMetricsTargets NAMESPACE rowq:: DESTINATION ${rowq_config_dir})
    install(DIRECTORY ${PROJECT_SOURCE_DIR}/monitoring/ DESTINATION ${CMAKE_INSTALL_DATADIR}/rowq/monitoring)
endif()
install(FILES ${PROJECT_BINARY_DIR}/rowqConfig.cmake ${PROJECT_BINARY_DIR}/rowqConfigVersion.cmake
    ${PROJECT_SOURCE_DIR}/cmake/cctz.cmake DESTINATION ${rowq_config_dir})
if(EXISTS ${PROJECT_SOURCE_DIR}/include)
    install(DIRECTORY ${PROJECT_SOURCE_DIR}/include/ DESTINATION ${CMAKE_INSTALL_INCLUDEDIR})
endif()
