# Finds the library's dependencies. A missing client library only disables its driver.

find_package(PkgConfig REQUIRED)
find_package(Threads REQUIRED)

set(rowq_driver_modules "")   # the pkg-config modules of the enabled drivers
foreach(driver "POSTGRES libpq libpq-dev" "MYSQL libmariadb libmariadb-dev" "SQLITE sqlite3 libsqlite3-dev")
    string(REPLACE " " ";" driver "${driver}")
    list(GET driver 0 name)
    list(GET driver 1 module)
    list(GET driver 2 package)
    if(ROWQ_${name})
        pkg_check_modules(${module} QUIET IMPORTED_TARGET ${module})
        if(${module}_FOUND)
            list(APPEND rowq_driver_modules ${module})
        else()
            message(WARNING "ROWQ_${name} is off: ${module} was not found. Install the Debian package ${package} to build this driver.")
            set(ROWQ_${name} OFF)
        endif()
    endif()
endforeach()

# Finds a required package, or fails with the name of the Debian package to install.
macro(rowq_need package debian)
    find_package(${package} QUIET ${ARGN})
    if(NOT ${package}_FOUND)
        message(FATAL_ERROR "${package} was not found. Install the Debian package ${debian}.")
    endif()
endmacro()

rowq_need(nlohmann_json nlohmann-json3-dev)
rowq_need(fmt libfmt-dev)
rowq_need(tomlplusplus libtomlplusplus-dev)
include(${CMAKE_CURRENT_LIST_DIR}/cctz.cmake)
if(NOT TARGET rowq::cctz)
    message(FATAL_ERROR "cctz was not found. Install the Debian package libcctz-dev.")
endif()
