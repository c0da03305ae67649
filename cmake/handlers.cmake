# Handlers in other processes: private libraries of the CLI and the Python extension, which are not
# installed. python/CMakeLists.txt includes this file by itself if it uses an installed rowq.

cmake_path(SET rowq_src NORMALIZE ${CMAKE_CURRENT_LIST_DIR}/../src)

file(GLOB rowq_resident_sources CONFIGURE_DEPENDS ${rowq_src}/handlers/resident/*.cpp)
file(GLOB rowq_process_sources CONFIGURE_DEPENDS
    ${rowq_src}/handlers/*.cpp ${rowq_src}/handlers/exec/*.cpp ${rowq_src}/handlers/supervisor/*.cpp)
add_library(rowq_handlers STATIC ${rowq_resident_sources} ${rowq_process_sources})
set_target_properties(rowq_handlers PROPERTIES POSITION_INDEPENDENT_CODE ON UNITY_BUILD_MODE GROUP)
# Two units, so that the extension links the protocol without the code that starts processes.
set_source_files_properties(${rowq_resident_sources} PROPERTIES UNITY_GROUP resident)
set_source_files_properties(${rowq_process_sources} PROPERTIES UNITY_GROUP processes)
target_include_directories(rowq_handlers PUBLIC ${rowq_src})
target_link_libraries(rowq_handlers PUBLIC fmt::fmt Threads::Threads)

if(NOT TARGET rowq)   # rowq is installed, and its CLI is already built
    target_link_libraries(rowq_handlers PUBLIC rowq::rowq)
    return()
endif()
rowq_target(rowq_handlers)
target_link_libraries(rowq_handlers PUBLIC rowq)

# The HTTP handler is a library of its own, so that the extension needs neither libcurl nor OpenSSL.
rowq_need(CURL CURL::libcurl libcurl4-openssl-dev 7.80)
rowq_need(OpenSSL OpenSSL::Crypto libssl-dev COMPONENTS Crypto)
file(GLOB rowq_post_sources CONFIGURE_DEPENDS ${rowq_src}/handlers/post/*.cpp)
add_library(rowq_post_handler STATIC ${rowq_post_sources})
rowq_target(rowq_post_handler)
rowq_unity(rowq_post_handler 1)
target_link_libraries(rowq_post_handler PUBLIC rowq_handlers PRIVATE CURL::libcurl OpenSSL::Crypto)
