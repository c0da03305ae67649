# The CLI, built as <build>/bin/rowq.

file(GLOB_RECURSE rowq_cli_sources CONFIGURE_DEPENDS ${PROJECT_SOURCE_DIR}/cli/*.cpp)
if(NOT rowq_cli_sources)
    return()
endif()

rowq_need(CLI11 CLI11::CLI11 libcli11-dev)

# Everything but main(), so that the fuzzers can link it.
list(FILTER rowq_cli_sources EXCLUDE REGEX "/main\\.cpp$")
add_library(rowq_cli_core STATIC ${rowq_cli_sources})
rowq_target(rowq_cli_core)
rowq_unity_by_folder(rowq_cli_core ${PROJECT_SOURCE_DIR}/cli)
rowq_define_drivers(rowq_cli_core)
# Of src/, the CLI may include only core/foundation/platform and handlers.
target_include_directories(rowq_cli_core PUBLIC ${PROJECT_SOURCE_DIR}/cli ${PROJECT_SOURCE_DIR}/src)
target_link_libraries(rowq_cli_core
    PUBLIC rowq fmt::fmt Threads::Threads rowq_metrics rowq_dashboard rowq_handlers rowq_post_handler
    PRIVATE rowq_all_relays)

add_executable(rowq_cli ${PROJECT_SOURCE_DIR}/cli/main.cpp)
rowq_target(rowq_cli)
rowq_define_drivers(rowq_cli)
set_target_properties(rowq_cli PROPERTIES
    OUTPUT_NAME rowq RUNTIME_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR}/bin)
target_compile_definitions(rowq_cli PRIVATE ROWQ_VERSION="${rowq_version}")
target_link_libraries(rowq_cli PRIVATE rowq_cli_core CLI11::CLI11)
if(NOT ROWQ_OPTIMIZE_CLI)   # halves its compile time
    foreach(target rowq_post_handler rowq_http rowq_dashboard rowq_cli_core rowq_cli)
        target_compile_options(${target} PRIVATE -O0)
    endforeach()
    if(PROJECT_IS_TOP_LEVEL)   # otherwise the Python extension may link it
        target_compile_options(rowq_handlers PRIVATE -O0)
    endif()
endif()

if(ROWQ_MAN_PAGES)
    find_program(ROWQ_PYTHON python3)
    if(NOT ROWQ_PYTHON OR CMAKE_CROSSCOMPILING)
        message(WARNING "ROWQ_MAN_PAGES is off: it needs python3, and must be able to run the CLI.")
        set(ROWQ_MAN_PAGES OFF)
        return()
    endif()
    set(rowq_generated ${PROJECT_BINARY_DIR}/share)
    set(rowq_generator ${PROJECT_SOURCE_DIR}/packaging/generate)
    add_custom_command(OUTPUT ${rowq_generated}/man/man1/rowq.1
        COMMAND ${CMAKE_COMMAND} -E rm -rf ${rowq_generated}   # a command may have been removed
        COMMAND ${ROWQ_PYTHON} ${rowq_generator} $<TARGET_FILE:rowq_cli> ${rowq_generated}
        DEPENDS rowq_cli ${rowq_generator} ${PROJECT_SOURCE_DIR}/tools/site.d/cli_help.py
        VERBATIM)
    add_custom_target(rowq_man_pages ALL DEPENDS ${rowq_generated}/man/man1/rowq.1)
endif()
