# Defines rowq::cctz, for this build and for the installed package. Debian's cctz comes with neither
# a CMake package nor a pkg-config file.

find_path(ROWQ_CCTZ_INCLUDE cctz/time_zone.h)
find_library(ROWQ_CCTZ cctz)
if(NOT ROWQ_CCTZ_INCLUDE OR NOT ROWQ_CCTZ)
    message(FATAL_ERROR "cctz was not found. Install the Debian package libcctz-dev.")
endif()
if(NOT TARGET rowq::cctz)
    add_library(rowq::cctz UNKNOWN IMPORTED)
    set_target_properties(rowq::cctz PROPERTIES
        IMPORTED_LOCATION ${ROWQ_CCTZ} INTERFACE_INCLUDE_DIRECTORIES ${ROWQ_CCTZ_INCLUDE})
endif()
