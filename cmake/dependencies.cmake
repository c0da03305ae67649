# Finds the library's dependencies. A missing client library only disables its driver, except under pip.
#
# A target that a parent project has defined takes precedence over the system's library, because a
# program must not contain two versions of a library.

find_package(PkgConfig REQUIRED)
find_package(Threads REQUIRED)

# rowq_find_target(VARIABLE TARGET..): sets VARIABLE to the first of the targets that exists, or to "".
function(rowq_find_target variable)
    foreach(target ${ARGN})
        if(TARGET ${target})
            set(${variable} ${target} PARENT_SCOPE)
            return()
        endif()
    endforeach()
    set(${variable} "" PARENT_SCOPE)
endfunction()

# Configuring goes on, so that rowq_require_packages() can list everything that is missing.
function(rowq_report_missing package target debian)
    set(advice "Install it (on Debian: ${debian})")
    if(target AND NOT PROJECT_IS_TOP_LEVEL AND NOT SKBUILD)
        string(APPEND advice ", or define the target ${target} before you add rowq")
    endif()
    message(SEND_ERROR "${package} was not found. ${advice}.")
    set_property(GLOBAL APPEND PROPERTY rowq_missing_packages ${debian})
endfunction()

function(rowq_require_packages)
    get_property(missing GLOBAL PROPERTY rowq_missing_packages)
    if(missing)
        list(JOIN missing " " missing)
        message(FATAL_ERROR "rowq needs more packages. On Debian, run:\n  sudo apt install ${missing}")
    endif()
endfunction()

set(rowq_driver_modules "")   # the pkg-config modules of the enabled drivers
set(rowq_driver_targets "")
macro(rowq_driver option module package)   # rowq_driver(OPTION MODULE DEBIAN_PACKAGE PARENTS_TARGET..)
    if(ROWQ_${option})
        pkg_check_modules(${module} QUIET IMPORTED_TARGET ${module})
        rowq_find_target(rowq_client ${ARGN} PkgConfig::${module})
        if(rowq_client)
            list(APPEND rowq_driver_modules ${module})
            list(APPEND rowq_driver_targets ${rowq_client})
        elseif(SKBUILD)   # pip would hide the warning
            rowq_report_missing(${module} "" ${package})
            set(ROWQ_${option} OFF)
        else()
            message(WARNING "ROWQ_${option} is off: ${module} was not found. Install it (on Debian: ${package}) to build this driver.")
            set(ROWQ_${option} OFF)
        endif()
    endif()
endmacro()

rowq_driver(POSTGRES libpq libpq-dev PostgreSQL::PostgreSQL)
rowq_driver(MYSQL libmariadb libmariadb-dev unofficial::libmariadb mariadb-connector-c::mariadb-connector-c)
rowq_driver(SQLITE sqlite3 libsqlite3-dev SQLite3::SQLite3 SQLite::SQLite3)

# rowq_need(PACKAGE TARGET DEBIAN_PACKAGE FIND_PACKAGE_ARGUMENT..): finds a package unless its target exists.
macro(rowq_need package target debian)
    if(NOT TARGET ${target})
        find_package(${package} QUIET ${ARGN})
    endif()
    if(NOT TARGET ${target})
        rowq_report_missing(${package} ${target} ${debian})
    endif()
endmacro()

if(TARGET nlohmann_json AND NOT TARGET nlohmann_json::nlohmann_json)   # a vendored header
    add_library(nlohmann_json::nlohmann_json INTERFACE IMPORTED)
    target_link_libraries(nlohmann_json::nlohmann_json INTERFACE nlohmann_json)
endif()
rowq_need(nlohmann_json nlohmann_json::nlohmann_json nlohmann-json3-dev)
rowq_need(fmt fmt::fmt libfmt-dev)

if(NOT ROWQ_FEATURES)
    return()
endif()
rowq_need(tomlplusplus tomlplusplus::tomlplusplus libtomlplusplus-dev)
include(${CMAKE_CURRENT_LIST_DIR}/cctz.cmake)
rowq_find_target(rowq_cctz cctz::cctz rowq::cctz)
if(NOT rowq_cctz)
    rowq_report_missing(cctz cctz::cctz libcctz-dev)
endif()
