cmake_minimum_required(VERSION 3.25)
project(rowq VERSION 0.9.0 LANGUAGES CXX
    DESCRIPTION "Durable job queues in SQL tables")

option(ROWQ_POSTGRES "Build the PostgreSQL driver" ON)
option(ROWQ_MYSQL "Build the MySQL and MariaDB driver" ON)
option(ROWQ_SQLITE "Build the SQLite driver" ON)
option(ROWQ_METRICS "Build rowq::metrics, which needs prometheus-cpp" ON)
option(ROWQ_CLI "Build the CLI" ${PROJECT_IS_TOP_LEVEL})
option(ROWQ_MAN_PAGES "Generate the CLI's man pages and shell completion, with Python" OFF)
option(ROWQ_INSTALL "Add install rules" ${PROJECT_IS_TOP_LEVEL})
option(ROWQ_TESTS "Build the tests" ${PROJECT_IS_TOP_LEVEL})
option(ROWQ_EXAMPLES "Build the examples" ${PROJECT_IS_TOP_LEVEL})
option(ROWQ_WERROR "Treat warnings as errors" ${PROJECT_IS_TOP_LEVEL})
option(ROWQ_LARGE_UNITS "In a unity build, use few large translation units" OFF)
option(ROWQ_OPTIMIZE_CLI "Optimise the CLI as much as the library" ON)
set(ROWQ_SANITIZE "" CACHE STRING "Sanitizers to build with, as -fsanitize= takes them")

include(GNUInstallDirs)
include(cmake/compiler.cmake)       # language level, warnings, sanitizers, ccache
include(cmake/dependencies.cmake)   # client libraries and header-only packages
include(cmake/library.cmake)
include(cmake/metrics.cmake)
include(cmake/public_targets.cmake) # rowq::rowq and rowq::metrics, static or shared

if(ROWQ_CLI)
    include(cmake/cli.cmake)
endif()
if(ROWQ_INSTALL)
    include(cmake/install.cmake)
endif()
if(ROWQ_TESTS OR ROWQ_EXAMPLES)
    enable_testing()
    include(cmake/bridges.cmake)    # optional integrations
endif()
if(ROWQ_TESTS)
    include(cmake/tests.cmake)
    include(cmake/compile_checks.cmake)
    include(cmake/fuzz.cmake)
endif()
if(ROWQ_EXAMPLES)
    include(cmake/examples.cmake)
endif()
