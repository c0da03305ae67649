# Defines rowq::cctz if cctz is installed, for this build and for the installed package. Debian's
# cctz comes with neither a CMake package nor a pkg-config file.

find_path(ROWQ_CCTZ_INCLUDE cctz/time_zone.h)
find_library(ROWQ_CCTZ cctz)
if(ROWQ_CCTZ_INCLUDE AND ROWQ_CCTZ AND NOT TARGET rowq::cctz)
    add_library(rowq::cctz UNKNOWN IMPORTED)
    set_target_properties(rowq::cctz PROPERTIES
        IMPORTED_LOCATION ${ROWQ_CCTZ} INTERFACE_INCLUDE_DIRECTORIES ${ROWQ_CCTZ_INCLUDE})
endif()
