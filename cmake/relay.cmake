# rowq::relay, and a library for each message broker whose client is installed. Sets rowq_relays to the
# names of these components.

set(rowq_relays "")
# Everything that this build can relay to, with ROWQ_WITH_<NAME> defined for each part.
add_library(rowq_all_relays INTERFACE)
if(NOT ROWQ_RELAY)
    return()
endif()

macro(rowq_relay_library name option)   # rowq_relay_library(NAME OPTION SOURCE..)
    add_library(rowq_${name} STATIC ${ARGN})
    rowq_library(rowq_${name})
    target_include_directories(rowq_${name} PRIVATE ${PROJECT_SOURCE_DIR}/src)   # for core/foundation/platform
    target_link_libraries(rowq_${name} PRIVATE fmt::fmt Threads::Threads)
    target_link_libraries(rowq_all_relays INTERFACE rowq_${name})
    target_compile_definitions(rowq_all_relays INTERFACE ROWQ_WITH_${option}=1)
    list(APPEND rowq_relays ${name})
endmacro()

rowq_relay_library(relay RELAY relay/address.cpp relay/failing_topics.cpp relay/mapping.cpp relay/relay.cpp)
target_link_libraries(rowq_relay PUBLIC rowq)

macro(rowq_sink name option package)   # rowq_sink(NAME OPTION DEBIAN_PACKAGE PKG_CONFIG_MODULE..)
    set(rowq_relay_${name}_modules ${ARGN})
    if(ROWQ_${option})
        pkg_check_modules(rowq_relay_${name}_client QUIET IMPORTED_TARGET ${ARGN})
    endif()
    if(ROWQ_${option} AND rowq_relay_${name}_client_FOUND)
        rowq_relay_library(relay_${name} ${option} relay/${name}.cpp)
        target_link_libraries(rowq_relay_${name}
            PUBLIC rowq_relay PRIVATE PkgConfig::rowq_relay_${name}_client)
    elseif(ROWQ_${option})
        message(STATUS "ROWQ_${option} is off: install the Debian package ${package} to build it")
    endif()
endmacro()

rowq_sink(nats NATS libnats-dev libnats openssl)
rowq_sink(rabbitmq RABBITMQ librabbitmq-dev librabbitmq openssl)
rowq_sink(kafka KAFKA librdkafka-dev rdkafka)
