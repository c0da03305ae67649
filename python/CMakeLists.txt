# The extension module of the Python package, which pip builds through ../pyproject.toml.
cmake_minimum_required(VERSION 3.26)
project(rowq_python LANGUAGES CXX)

find_package(PkgConfig REQUIRED)
pkg_check_modules(sqlite3 IMPORTED_TARGET sqlite3)   # rowq links this target too, and reports if it is missing
if(ROWQ_BUNDLE)
    # The wheel's SQLite is static and hidden, so that no other copy in the process can take its place.
    # Some systems have only a shared one, which the package then shares with Python or isolates.
    find_library(ROWQ_SQLITE_ARCHIVE libsqlite3.a HINTS ${sqlite3_LIBDIR})
    if(ROWQ_SQLITE_ARCHIVE)
        set_target_properties(PkgConfig::sqlite3 PROPERTIES
            INTERFACE_LINK_LIBRARIES "${ROWQ_SQLITE_ARCHIVE};m;${CMAKE_DL_LIBS}")
    endif()
endif()

find_package(Python 3.11 COMPONENTS Interpreter Development.Module ${SKBUILD_SABI_COMPONENT})
if(NOT Python_FOUND)
    message(SEND_ERROR "Python's headers were not found. Install them (on Debian: python3-dev).")
    set_property(GLOBAL APPEND PROPERTY rowq_missing_packages python3-dev)
endif()

set(ROWQ_PREFIX "" CACHE PATH "An installed static rowq to use. Default: build this checkout")
if(ROWQ_PREFIX)
    find_package(rowq REQUIRED PATHS ${ROWQ_PREFIX} NO_DEFAULT_PATH)
    set(cli ${ROWQ_PREFIX}/bin/rowq)
else()
    set(ROWQ_CLI ON)
    set(ROWQ_OPTIMIZE_CLI OFF)
    add_subdirectory(.. rowq)
    set(cli $<TARGET_FILE:rowq_cli>)
endif()

find_package(fmt REQUIRED)
find_package(nanobind CONFIG REQUIRED)

if(ROWQ_PREFIX)   # an installation does not have this private library
    include(../cmake/handlers.cmake)
    set_target_properties(rowq_handlers PROPERTIES UNITY_BUILD ON)
endif()

nanobind_add_module(_native STABLE_ABI NB_SUPPRESS_WARNINGS
    native/module.cpp native/engine.cpp native/worker.cpp)
set_target_properties(_native PROPERTIES UNITY_BUILD ON)
target_compile_options(_native PRIVATE
    -Wall -Wextra -Wshadow -Wconversion $<$<BOOL:${ROWQ_WERROR}>:-Werror>)
target_link_libraries(_native PRIVATE rowq_handlers rowq::rowq fmt::fmt PkgConfig::sqlite3)
if(NOT APPLE)   # its linker has no such option, and binds each symbol to one library anyway
    target_link_options(_native PRIVATE LINKER:--exclude-libs,ALL)
endif()

install(TARGETS _native DESTINATION rowq COMPONENT python)
install(PROGRAMS ${cli} DESTINATION rowq/bin COMPONENT python)

if(ROWQ_NOTICES)   # the licences of the libraries that `make dist` bundles
    install(DIRECTORY ${ROWQ_NOTICES}/ DESTINATION ${SKBUILD_METADATA_DIR}/licenses/bundled COMPONENT python)
endif()
