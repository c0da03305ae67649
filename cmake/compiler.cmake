# Compiler settings for all targets. Users of rowq::rowq inherit only the language level.

# Compiling each file alone takes several times as long. This does not affect a parent project's targets.
if(NOT DEFINED CMAKE_UNITY_BUILD)
    set(CMAKE_UNITY_BUILD ON)
endif()

if(PROJECT_IS_TOP_LEVEL)
    set(CMAKE_EXPORT_COMPILE_COMMANDS ON)
    find_program(ROWQ_CCACHE ccache)
    if(NOT CMAKE_CXX_COMPILER_LAUNCHER)
        # With its heap in transparent huge pages, clang is a quarter faster.
        set(CMAKE_CXX_COMPILER_LAUNCHER
            env GLIBC_TUNABLES=glibc.malloc.hugetlb=1:glibc.malloc.top_pad=268435456)
        if(ROWQ_CCACHE AND ROWQ_TESTS)
            # Keep the checkout's path out of the objects, so that all clones and worktrees share one
            # cache. Unity files contain that path, so only their preprocessed text matches, which rules
            # out ccache's depend mode. Precompiled headers contain it too, and must stay uncached.
            list(APPEND CMAKE_CXX_COMPILER_LAUNCHER CCACHE_BASEDIR=${PROJECT_SOURCE_DIR})
            add_compile_options(
                -fdebug-prefix-map=${PROJECT_SOURCE_DIR}=. -fmacro-prefix-map=${PROJECT_SOURCE_DIR}=.)
        endif()
        if(ROWQ_CCACHE)
            list(APPEND CMAKE_CXX_COMPILER_LAUNCHER ${ROWQ_CCACHE})
        endif()
    endif()
    if(ROWQ_TESTS)   # dozens of programs to link
        include(CheckLinkerFlag)
        check_linker_flag(CXX -fuse-ld=mold ROWQ_MOLD)
        if(ROWQ_MOLD)
            add_link_options(-fuse-ld=mold)
        endif()
    endif()
endif()

add_library(rowq_warnings INTERFACE)
target_compile_options(rowq_warnings INTERFACE
    -Wall -Wextra -Wpedantic -Wshadow -Wconversion -Wsign-conversion
    -Wnon-virtual-dtor -Woverloaded-virtual
    # Clang reports many more clashes between the unrelated files of a unity build.
    $<$<CXX_COMPILER_ID:Clang>:-Wno-shadow>
    # GCC 12 misreports `"text" + string` as an overlapping copy (GCC bug 105651).
    $<$<CXX_COMPILER_ID:GNU>:-Wno-restrict>
    $<$<BOOL:${ROWQ_WERROR}>:-Werror>)

if(ROWQ_SANITIZE)
    # Sanitizer instrumentation causes false positives in GCC's data flow warnings.
    target_compile_options(rowq_warnings INTERFACE
        $<$<CXX_COMPILER_ID:GNU>:-Wno-error=maybe-uninitialized;-Wno-error=stringop-overflow>
        $<$<CXX_COMPILER_ID:GNU>:-Wno-error=null-dereference>)
    add_compile_options(-fsanitize=${ROWQ_SANITIZE} -fno-omit-frame-pointer)
    add_compile_definitions(ROWQ_SANITIZED)
    add_link_options(-fsanitize=${ROWQ_SANITIZE})
    if(ROWQ_SANITIZE MATCHES "undefined")
        add_compile_options(-fno-sanitize-recover=all)
    endif()
    if(ROWQ_SANITIZE MATCHES "thread")
        # std::atomic_thread_fence is not modelled; libstdc++ uses it in places that are correct.
        target_compile_options(rowq_warnings INTERFACE $<$<CXX_COMPILER_ID:GNU>:-Wno-tsan>)
    endif()
endif()

# Settings shared by every target built here.
function(rowq_target target)
    target_compile_features(${target} PUBLIC cxx_std_20)
    set_target_properties(${target} PROPERTIES CXX_EXTENSIONS OFF CXX_STANDARD_REQUIRED ON)
    if(PROJECT_IS_TOP_LEVEL OR ROWQ_WERROR)   # a parent's own libraries would trigger them too
        target_link_libraries(${target} PRIVATE $<BUILD_INTERFACE:rowq_warnings>)
    endif()
endfunction()

# Settings of the libraries. A static Broker can use them before any of their objects has been
# constructed, and after those have been destroyed. So no static or thread-local object may need either
# step; see src/core/foundation/base/never_destroyed.hpp. Only clang has these warnings.
function(rowq_library target)
    rowq_target(${target})
    set_target_properties(${target} PROPERTIES POSITION_INDEPENDENT_CODE ON)
    if(PROJECT_IS_TOP_LEVEL OR ROWQ_WERROR)
        target_compile_options(${target} PRIVATE
            "$<$<CXX_COMPILER_ID:Clang,AppleClang>:-Wexit-time-destructors;-Wglobal-constructors>")
    endif()
endfunction()

# In a unity build, compiles the target as `count` translation units. Each unit costs about five
# seconds of template instantiation, so few large ones are cheapest. A hash of the file's name
# selects its unit: adding a file does not move the others.
function(rowq_unity target count)
    set_target_properties(${target} PROPERTIES UNITY_BUILD_MODE GROUP)
    get_target_property(sources ${target} SOURCES)
    foreach(source ${sources})
        cmake_path(GET source STEM name)
        string(MD5 hash ${name})
        string(SUBSTRING ${hash} 0 4 hash)
        math(EXPR unit "0x${hash} % ${count}")
        set_source_files_properties(${source} PROPERTIES UNITY_GROUP ${unit})
    endforeach()
endfunction()

# In a unity build, compiles one unit per folder below `root`, so that file-local names cannot clash
# across folders. ROWQ_LARGE_UNITS merges folders, which speeds up full builds but slows down others.
function(rowq_unity_by_folder target root)
    set_target_properties(${target} PROPERTIES UNITY_BUILD_MODE GROUP)
    get_target_property(sources ${target} SOURCES)
    foreach(source ${sources})
        cmake_path(GET source PARENT_PATH folder)
        cmake_path(RELATIVE_PATH folder BASE_DIRECTORY ${root})
        string(REGEX REPLACE "^core/[a-z]+/(platform|sql|claim|consume)(/.*)?$" "core/\\1" folder ${folder})
        string(REGEX REPLACE "^core/(foundation|model|storage|engine)/" "core/" folder ${folder})
        string(REGEX REPLACE "^(features/[a-z]+)/sql$" "\\1" folder ${folder})
        string(REGEX REPLACE "^\\.$" "cli" folder ${folder})
        if(ROWQ_LARGE_UNITS)   # two folders that share a namespace must not share a unit
            string(REGEX REPLACE "^core/(base|table|lifecycle|sql|db|query|preflight)$" "core0" folder ${folder})
            string(REGEX REPLACE "^core/(db/postgres|claim|notify|transition|publish)$" "core1" folder ${folder})
            string(REGEX REPLACE "^core/(db/mysql|admission|consume|broker)$" "core2" folder ${folder})
            string(REGEX REPLACE "^features(/control|/history|/limits|/unique)?$" "features0" folder ${folder})
            string(REGEX REPLACE "^features/(workflow|cron)$" "features1" folder ${folder})
            string(REGEX REPLACE "^operations/(sql|sql/mysql|admin|testing)$" "operations0" folder ${folder})
            string(REGEX REPLACE "^operations/(sql/postgres|admin/doctor|config)$" "operations1" folder ${folder})
            string(REGEX REPLACE "^operations/(sql/sqlite|admin/explain|adopt)$" "operations2" folder ${folder})
            string(REGEX REPLACE "^bench$" "cli" folder ${folder})
        endif()
        string(MAKE_C_IDENTIFIER ${folder} folder)
        set_source_files_properties(${source} PROPERTIES UNITY_GROUP ${folder})
    endforeach()
endfunction()

# Defines ROWQ_WITH_<DRIVER> as 0 or 1 for each driver.
function(rowq_define_drivers target)
    foreach(driver POSTGRES MYSQL SQLITE)
        target_compile_definitions(${target} PRIVATE ROWQ_WITH_${driver}=$<BOOL:${ROWQ_${driver}}>)
    endforeach()
endfunction()
