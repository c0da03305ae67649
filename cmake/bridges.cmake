# Optional integrations: the database libraries of include/rowq/bridges, and Asio. Their examples
# and tests are built only if the library is installed. Users link the library themselves.

pkg_check_modules(libpqxx QUIET IMPORTED_TARGET libpqxx)
find_package(SQLiteCpp QUIET)
find_package(Boost QUIET CONFIG)   # for Boost.Asio, and because SOCI's headers include it
find_path(SOCI_INCLUDE soci/soci.h)
find_library(SOCI_CORE soci_core)

set(rowq_bridges "")
function(rowq_bridge name)   # rowq_bridge(name libraries..): a target to link
    add_library(rowq_bridge_${name} INTERFACE)
    target_link_libraries(rowq_bridge_${name} INTERFACE ${ARGN})
    set(rowq_bridges ${rowq_bridges} ${name} PARENT_SCOPE)
endfunction()

find_path(ASIO_INCLUDE asio/awaitable.hpp)
if(ASIO_INCLUDE)
    rowq_bridge(asio)
    target_include_directories(rowq_bridge_asio SYSTEM INTERFACE ${ASIO_INCLUDE})
    # Asio 1.22 does not detect that Clang supports standard coroutines with libstdc++.
    target_compile_definitions(rowq_bridge_asio INTERFACE
        "$<$<CXX_COMPILER_ID:Clang>:ASIO_HAS_CO_AWAIT;ASIO_HAS_STD_COROUTINE>")
    # Clang 14 cannot generate code for coroutines with this UBSan check.
    target_compile_options(rowq_bridge_asio INTERFACE
        $<$<CXX_COMPILER_ID:Clang>:-fno-sanitize=function>)
endif()
if(Boost_FOUND)
    rowq_bridge(boost_asio Boost::headers)
    target_compile_definitions(rowq_bridge_boost_asio INTERFACE
        "$<$<CXX_COMPILER_ID:Clang>:BOOST_ASIO_HAS_CO_AWAIT;BOOST_ASIO_HAS_STD_COROUTINE>")
    target_compile_options(rowq_bridge_boost_asio INTERFACE
        $<$<CXX_COMPILER_ID:Clang>:-fno-sanitize=function>)
endif()
if(ROWQ_POSTGRES AND libpqxx_FOUND)
    rowq_bridge(pqxx PkgConfig::libpqxx PkgConfig::libpq)
endif()
if(ROWQ_SQLITE AND SQLiteCpp_FOUND)
    rowq_bridge(sqlitecpp SQLiteCpp)
endif()
if(ROWQ_POSTGRES AND ROWQ_MYSQL AND ROWQ_SQLITE AND SOCI_INCLUDE AND SOCI_CORE AND Boost_FOUND)
    rowq_bridge(soci ${SOCI_CORE} soci_postgresql soci_mysql soci_sqlite3
        PkgConfig::libpq PkgConfig::libmariadb PkgConfig::sqlite3)
    target_include_directories(rowq_bridge_soci SYSTEM INTERFACE ${SOCI_INCLUDE})
    # SOCI's libraries do not export the type information that UBSan's vptr check needs.
    target_compile_options(rowq_bridge_soci INTERFACE -fno-sanitize=vptr)
endif()
