# cmake -DCOMPILER=.. -DSOURCE=.. -DINCLUDE=.. -DPRELUDE=.. -P compile_one.cmake
# A source whose first line is `// expect: TEXT` must fail with exactly one error that contains
# TEXT. `A ... B` matches A followed by B on the same line. A source named ok_*.cpp must compile,
# which shows that the others do not fail for an unrelated reason.

cmake_path(GET SOURCE FILENAME name)
set(flags -std=c++20 -include ${PRELUDE})
if(name STREQUAL "cxx17.cpp")
    set(flags -std=c++17)
elseif(name MATCHES "without_json_header")
    set(flags -std=c++20)
endif()
execute_process(COMMAND ${COMPILER} ${flags} -fsyntax-only -I${INCLUDE} ${SOURCE}
    RESULT_VARIABLE status OUTPUT_VARIABLE output ERROR_VARIABLE output)

if(name MATCHES "^ok_")
    if(NOT status EQUAL 0)
        message(FATAL_ERROR "${name} must compile, but:\n${output}")
    endif()
    return()
endif()

file(STRINGS ${SOURCE} first LIMIT_COUNT 1)
if(NOT first MATCHES "^// expect: (.+)$")
    message(FATAL_ERROR "${name}: the first line must be '// expect: TEXT'")
endif()
set(expected "${CMAKE_MATCH_1}")
if(status EQUAL 0)
    message(FATAL_ERROR "${name} compiles, but must fail with: ${expected}")
endif()
string(REGEX REPLACE "([][+.*()^$?|\\])" "\\\\\\1" pattern "${expected}")
string(REPLACE " \\.\\.\\. " "[^\n]*" pattern "${pattern}")
if(NOT output MATCHES "${pattern}")
    message(FATAL_ERROR "${name} fails, but not with: ${expected}\n${output}")
endif()
string(REGEX MATCHALL " error: " errors "${output}")
list(LENGTH errors count)
if(NOT count EQUAL 1)
    message(FATAL_ERROR "${name}: expected one error, got ${count}\n${output}")
endif()
