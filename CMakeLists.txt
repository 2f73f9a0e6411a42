cmake_minimum_required(VERSION 4.4)
project(weir VERSION 0.6.0 LANGUAGES CXX)
include(GNUInstallDirs)

if(CMAKE_CXX_COMPILER_ID STREQUAL "GNU" AND CMAKE_CXX_COMPILER_VERSION VERSION_LESS 16)
  message(FATAL_ERROR "weir needs GCC 16 or later, and ${CMAKE_CXX_COMPILER} is ${CMAKE_CXX_COMPILER_VERSION}. "
                      "Name a newer one in CXX or run `make toolchain`, and remove ${PROJECT_BINARY_DIR}.")
endif()

set(CMAKE_CXX_STANDARD 23)
set(CMAKE_CXX_STANDARD_REQUIRED ON)
set(CMAKE_CXX_EXTENSIONS OFF)
set(CMAKE_CXX_SCAN_FOR_MODULES OFF)
set(CMAKE_EXPORT_COMPILE_COMMANDS ON)
set(CMAKE_RUNTIME_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR})
# Another project that takes weir in gets the target weir::client and nothing else (packaging/README.md).
option(WEIR_BUILD_BROKER "Build the broker and the command line, not only the C++ library for clients"
       ${PROJECT_IS_TOP_LEVEL})
option(WEIR_BUILD_TESTS "Build the tests; needs the broker" ${WEIR_BUILD_BROKER})
option(WEIR_FUZZ "Build the libFuzzer binary; needs clang" OFF)
set(WEIR_SANITIZE "" CACHE STRING "Value for -fsanitize=, e.g. address,undefined or thread")
# Only CI's compilers stop at a warning by default: another one may know warnings that nobody here has seen.
set(is_compiler_of_ci OFF)
if("${CMAKE_CXX_COMPILER_ID} ${CMAKE_CXX_COMPILER_VERSION}" MATCHES "^(GNU 16|Clang 22)\\.")
  set(is_compiler_of_ci ON)
endif()
option(WEIR_WERROR "Treat warnings as errors" ${is_compiler_of_ci})

# Everything weir compiles itself is compiled with these; what it includes from elsewhere is not.
add_library(weir_options INTERFACE)
target_include_directories(weir_options INTERFACE ${PROJECT_SOURCE_DIR})
if(PROJECT_IS_TOP_LEVEL)
  target_compile_options(weir_options INTERFACE -Wall -Wextra -Wpedantic -Wconversion $<$<BOOL:${WEIR_WERROR}>:-Werror>)
endif()
# What is installed names no folder of the machine that built it.
target_compile_options(weir_options INTERFACE -fmacro-prefix-map=${PROJECT_SOURCE_DIR}/=)
if(CMAKE_CXX_COMPILER_ID STREQUAL "Clang")
  # Google Benchmark's macros use __COUNTER__, and Beast 1.81 uses std::aligned_storage.
  target_compile_options(weir_options INTERFACE -Wno-c2y-extensions -Wno-deprecated-declarations)
endif()
if(CMAKE_CXX_COMPILER_ID STREQUAL "GNU")
  # g++ copies small structs in one load right after it has written them field by field. The processor stalls on that.
  target_compile_options(weir_options INTERFACE -fno-tree-slp-vectorize)
endif()
if(PROJECT_IS_TOP_LEVEL AND NOT WEIR_SANITIZE)
  # Debian's hardening flags. _FORTIFY_SOURCE needs optimisation, and some compilers define it already.
  target_compile_options(weir_options INTERFACE -fstack-protector-strong -fstack-clash-protection -Werror=format-security
                         "$<$<CONFIG:Release,RelWithDebInfo>:-U_FORTIFY_SOURCE;-D_FORTIFY_SOURCE=2>")
  if(CMAKE_SYSTEM_PROCESSOR STREQUAL "x86_64")
    target_compile_options(weir_options INTERFACE -fcf-protection)
  endif()
  add_link_options(LINKER:-z,relro,-z,now,--build-id)
endif()
if(WEIR_SANITIZE)
  target_compile_options(weir_options INTERFACE -fsanitize=${WEIR_SANITIZE} -fno-omit-frame-pointer)
  target_link_options(weir_options INTERFACE -fsanitize=${WEIR_SANITIZE})
  if(WEIR_SANITIZE MATCHES "thread" AND CMAKE_CXX_COMPILER_ID STREQUAL "GNU")
    # Asio's fences: g++ warns that tsan does not model them.
    target_compile_options(weir_options INTERFACE -Wno-tsan)
  endif()
endif()

# Ninja starts a job for each processor, but a compiler takes up to 1 GB, and a container may have little memory.
if(PROJECT_IS_TOP_LEVEL AND NOT CMAKE_JOB_POOLS)
  cmake_host_system_information(RESULT memory_mib QUERY TOTAL_PHYSICAL_MEMORY)
  if(EXISTS /sys/fs/cgroup/memory.max)
    file(STRINGS /sys/fs/cgroup/memory.max limit_bytes REGEX "^[0-9]+$")
    if(limit_bytes)
      math(EXPR limit_mib "${limit_bytes} / 1048576")
      if(limit_mib LESS memory_mib)
        set(memory_mib ${limit_mib})
      endif()
    endif()
  endif()
  math(EXPR compilers_max "${memory_mib} / 1200")
  if(compilers_max LESS 1)
    set(compilers_max 1)
  endif()
  set_property(GLOBAL APPEND PROPERTY JOB_POOLS compilers=${compilers_max})
  set(CMAKE_JOB_POOL_COMPILE compilers)
  set(CMAKE_JOB_POOL_LINK compilers)
endif()

find_program(WEIR_CCACHE ccache)
if(WEIR_CCACHE AND PROJECT_IS_TOP_LEVEL AND NOT CMAKE_CXX_COMPILER_LAUNCHER)
  # Without these two settings, ccache keeps nothing that uses a precompiled header.
  set(CMAKE_CXX_COMPILER_LAUNCHER ${CMAKE_COMMAND} -E env CCACHE_SLOPPINESS=pch_defines,time_macros ${WEIR_CCACHE})
  add_compile_options($<$<CXX_COMPILER_ID:GNU>:-fpch-preprocess>)
endif()

# Headers and templates take most of the time of a build, and a group of sources compiles them once. The groups.txt of a
# folder names the groups, one a line; `*` matches any text, and the first line that matches a source counts. A line may
# begin with -Og or -O1, for code that takes far longer to optimise than to run. A source that no line matches is
# compiled alone; with WEIR_GROUPED off all are.
option(WEIR_GROUPED "Compile sources in groups" ON)
function(weir_compile_in_groups target)
  set(folder ${CMAKE_CURRENT_SOURCE_DIR})
  if(ARGC GREATER 1)
    set(folder ${ARGV1})
  endif()
  set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${folder}/groups.txt)
  if(NOT WEIR_GROUPED)
    return()
  endif()
  file(STRINGS ${folder}/groups.txt lines REGEX "^[^#]")
  get_target_property(sources ${target} SOURCES)
  list(TRANSFORM sources PREPEND ${CMAKE_CURRENT_SOURCE_DIR}/ REGEX "^[^/]")
  list(FILTER sources INCLUDE REGEX "\\.cpp$")
  get_target_property(grouped ${target} WEIR_GROUPED_SOURCES)
  list(REMOVE_ITEM sources ${grouped})
  set(names "")
  foreach(source IN LISTS sources)
    file(RELATIVE_PATH name ${folder} ${source})
    list(APPEND names ${name})
  endforeach()
  foreach(line IN LISTS lines)
    string(REGEX MATCH "^-O." level "${line}")
    string(REGEX REPLACE "^-O. " "" pattern "${line}")
    string(REPLACE " " "|" pattern "${pattern}")
    string(REPLACE "*" ".*" pattern "${pattern}")
    set(members ${names})
    list(FILTER members INCLUDE REGEX "^(${pattern})$")
    if(members)
      list(REMOVE_ITEM names ${members})
      weir_add_group(${target} ${folder} "${level}" ${members})
    endif()
  endforeach()
  if(CMAKE_CXX_COMPILER_ID STREQUAL "GNU")
    # It takes what a group includes for headers, whose classes had better not hold what only one source knows, and sees
    # further into callbacks: std::expected then looks uninitialised to it.
    target_compile_options(${target} PRIVATE -Wno-subobject-linkage -Wno-maybe-uninitialized)
  endif()
endfunction()

# Compiles the further arguments, which are sources in `folder`, as one. It is named after the first.
function(weir_add_group target folder level)
  set(root ${PROJECT_SOURCE_DIR})
  if(folder MATCHES "^(.*/woven)/")
    set(root ${CMAKE_MATCH_1})
  endif()
  set(text "")
  foreach(name IN LISTS ARGN)
    cmake_path(ABSOLUTE_PATH name BASE_DIRECTORY ${folder} NORMALIZE OUTPUT_VARIABLE source)
    set_source_files_properties(${source} PROPERTIES HEADER_FILE_ONLY ON)
    set_property(TARGET ${target} APPEND PROPERTY WEIR_GROUPED_SOURCES ${source})
    file(RELATIVE_PATH source ${root} ${source})
    string(APPEND text "#include \"${source}\"\n")
  endforeach()
  string(REGEX REPLACE "\\.cpp$" "" name ${ARGV3})
  string(MAKE_C_IDENTIFIER ${name} name)
  set(group ${CMAKE_CURRENT_BINARY_DIR}/groups/${target}/${name}${level}.cxx)
  file(CONFIGURE OUTPUT ${group} CONTENT "${text}")
  target_sources(${target} PRIVATE ${group})
  # Instrumented code takes several times as long to optimise.
  if(level AND WEIR_SANITIZE)
    set(level -O0)
  endif()
  # -O2 implies these flags there, and g++ refuses headers that were precompiled with other values of them.
  if(level AND CMAKE_CXX_COMPILER_ID STREQUAL "GNU" AND CMAKE_SYSTEM_PROCESSOR STREQUAL "x86_64")
    list(APPEND level -munroll-only-small-loops -mvzeroupper)
  endif()
  if(level)
    set_source_files_properties(${group} PROPERTIES COMPILE_OPTIONS "$<$<CONFIG:RelWithDebInfo>:${level}>")
  endif()
endfunction()

# Headers that many groups include are parsed once, in three sets. weir's own are among them only where a change would
# rebuild those groups anyway. .ci/lint does without, and so notices a missing include.
function(weir_precompile_headers)
  set(standard algorithm array charconv chrono deque expected functional map memory optional ranges set span string
               string_view unordered_map variant vector)
  set(core ${standard} broker/core/ports/node_config.hpp broker/core/ports/ports.hpp broker/core/ports/status.hpp
           broker/core/ports/write_job.hpp broker/core/state/entries/decoded_entry.hpp
           broker/core/state/query/state_view.hpp raft/raft.hpp)
  set(boost ${standard} filesystem thread boost/asio/as_tuple.hpp boost/asio/co_spawn.hpp boost/asio/io_context.hpp
            boost/asio/ip/tcp.hpp boost/asio/steady_timer.hpp boost/asio/use_awaitable.hpp boost/asio/write.hpp
            boost/beast/core/flat_buffer.hpp boost/beast/http/parser.hpp boost/json/value.hpp)
  if(NOT PROJECT_IS_TOP_LEVEL OR WEIR_SANITIZE)
    return()
  endif()
  file(CONFIGURE OUTPUT no_code.cpp CONTENT "")
  foreach(kind standard core boost)
    list(TRANSFORM ${kind} REPLACE "(.+)" "<\\1>")
    add_library(weir_${kind}_headers OBJECT EXCLUDE_FROM_ALL ${PROJECT_BINARY_DIR}/no_code.cpp)
    target_link_libraries(weir_${kind}_headers PRIVATE weir_options)
    target_precompile_headers(weir_${kind}_headers PRIVATE ${${kind}})
  endforeach()
  target_link_libraries(weir_boost_headers PRIVATE weir_asio)
endfunction()

# weir_use_headers(standard|core|boost TARGET...)
function(weir_use_headers kind)
  foreach(target IN LISTS ARGN)
    if(TARGET weir_${kind}_headers)
      target_precompile_headers(${target} REUSE_FROM weir_${kind}_headers)
    endif()
  endforeach()
endfunction()

find_package(Threads REQUIRED)
if(PROJECT_IS_TOP_LEVEL)
  # The system's Python, even if PATH names another one first: it has the packages that .ci/install has installed.
  find_program(Python3_EXECUTABLE python3 HINTS /usr/bin)
  # Boost's shared libraries have other names in each release of Debian. Without them, one package fits several.
  option(Boost_USE_STATIC_LIBS "Link Boost statically" ON)
endif()

# What Asio and Beast need not repeat in every source that includes them is compiled once.
find_package(Boost 1.81 CONFIG REQUIRED)
file(CONFIGURE OUTPUT ${PROJECT_BINARY_DIR}/asio.cpp CONTENT "#include <boost/asio/impl/src.hpp>\n#include <boost/beast/src.hpp>\n")
add_library(weir_asio STATIC ${PROJECT_BINARY_DIR}/asio.cpp)
target_compile_definitions(weir_asio PUBLIC BOOST_ASIO_SEPARATE_COMPILATION BOOST_BEAST_SEPARATE_COMPILATION)
# Boost::json defines these. The precompiled headers fit only if all their users do.
target_compile_definitions(weir_asio INTERFACE BOOST_CONTAINER_NO_LIB BOOST_JSON_NO_LIB)
if(PROJECT_IS_TOP_LEVEL AND NOT Boost_USE_STATIC_LIBS)
  target_compile_definitions(weir_asio INTERFACE BOOST_CONTAINER_DYN_LINK BOOST_JSON_DYN_LINK)
endif()
target_link_libraries(weir_asio PUBLIC Boost::boost Threads::Threads PRIVATE weir_options)

weir_precompile_headers()

if(WEIR_BUILD_TESTS)
  enable_testing()
  find_package(GTest REQUIRED)
  include(GoogleTest)
  # Benchmarks and mutants take long to compile, so only `make check` does. Their tests run with `ctest -C extras`.
  add_custom_target(weir_extras)
endif()

# raft/ and wire/ build what clients need of them, and the rest for a broker.
set(left_out "")
if(NOT WEIR_BUILD_BROKER)
  list(APPEND left_out storage broker bench)
endif()
if(NOT WEIR_BUILD_TESTS)
  list(APPEND left_out tests)
endif()
foreach(folder values tls raft wire storage broker clients bench tests)
  if(EXISTS ${PROJECT_SOURCE_DIR}/${folder}/CMakeLists.txt AND NOT folder IN_LIST left_out)
    add_subdirectory(${folder})
  endif()
endforeach()
if(PROJECT_IS_TOP_LEVEL AND EXISTS ${PROJECT_SOURCE_DIR}/packaging/CMakeLists.txt)
  add_subdirectory(packaging)
endif()
