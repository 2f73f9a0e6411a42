cmake_minimum_required(VERSION 3.25)
project(weir VERSION 0.2.0 LANGUAGES CXX)
include(GNUInstallDirs)

set(CMAKE_CXX_STANDARD 23)
set(CMAKE_CXX_STANDARD_REQUIRED ON)
set(CMAKE_CXX_EXTENSIONS OFF)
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
if("${CMAKE_CXX_COMPILER_ID} ${CMAKE_CXX_COMPILER_VERSION}" MATCHES "^(GNU 12|Clang 19)\\.")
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
  # libstdc++ 12 calls what it deprecates itself; clang tells of it.
  target_compile_options(weir_options INTERFACE -Wno-deprecated-declarations)
endif()
if(CMAKE_CXX_COMPILER_ID STREQUAL "GNU")
  # g++ copies small structs in one load right after it has written them field by field. The processor stalls on that.
  target_compile_options(weir_options INTERFACE -fno-tree-slp-vectorize)
  # With code hoisting, g++ 12 confuses the value and the error of a std::expected, and frees a string that was moved.
  target_compile_options(weir_options INTERFACE -fno-code-hoisting)
endif()
if(WEIR_SANITIZE)
  target_compile_options(weir_options INTERFACE -fsanitize=${WEIR_SANITIZE} -fno-omit-frame-pointer)
  target_link_options(weir_options INTERFACE -fsanitize=${WEIR_SANITIZE})
  if(WEIR_SANITIZE MATCHES "thread" AND CMAKE_CXX_COMPILER_ID STREQUAL "GNU")
    # Asio's fences: g++ warns that tsan does not model them.
    target_compile_options(weir_options INTERFACE -Wno-tsan)
  endif()
endif()

# Headers take most of the time of a build, and a group of sources reads them once. The groups.txt of a folder names them, a
# group a line; `*` matches any text, and the first line that matches a source counts. A source that none matches is
# compiled alone; with WEIR_GROUPED off all are, for what reads commands.
option(WEIR_GROUPED "Compile sources in groups" ON)
function(weir_compile_in_groups target)
  set(groups ${CMAKE_CURRENT_SOURCE_DIR}/groups.txt)
  if(ARGC GREATER 1)
    set(groups ${ARGV1}/groups.txt)
  endif()
  set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${groups})
  if(NOT WEIR_GROUPED)
    return()
  endif()
  get_filename_component(folder ${groups} DIRECTORY)
  get_filename_component(part ${folder} NAME)
  file(STRINGS ${groups} lines REGEX "^[^#]")
  get_target_property(sources ${target} SOURCES)
  foreach(source IN LISTS sources)
    cmake_path(ABSOLUTE_PATH source NORMALIZE)
    cmake_path(RELATIVE_PATH source BASE_DIRECTORY ${folder} OUTPUT_VARIABLE name)
    set(number 0)
    foreach(line IN LISTS lines)
      math(EXPR number "${number} + 1")
      string(REPLACE " " "|" names "${line}")
      string(REPLACE "*" ".*" names "${names}")
      if(name MATCHES "^(${names})$")
        set_source_files_properties(${source} PROPERTIES UNITY_GROUP ${part}_${number})
        break()
      endif()
    endforeach()
  endforeach()
  set_target_properties(${target} PROPERTIES UNITY_BUILD ON UNITY_BUILD_MODE GROUP)
  if(CMAKE_CXX_COMPILER_ID STREQUAL "GNU")
    # It takes what a group includes for headers, whose classes had better not hold what only one source knows, and sees
    # further into callbacks: std::expected then looks uninitialised to it.
    target_compile_options(${target} PRIVATE -Wno-subobject-linkage -Wno-maybe-uninitialized)
  endif()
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
target_link_libraries(weir_asio PUBLIC Boost::boost Threads::Threads PRIVATE weir_options)

if(WEIR_BUILD_TESTS)
  enable_testing()
  find_package(GTest REQUIRED)
  include(GoogleTest)
endif()

# raft/ and wire/ build what clients need of them, and the rest for a broker.
set(left_out "")
if(NOT WEIR_BUILD_BROKER)
  list(APPEND left_out storage broker dev bench)
endif()
if(NOT WEIR_BUILD_TESTS)
  list(APPEND left_out tests)
endif()
foreach(folder values tls raft wire storage broker clients dev bench tests)
  if(EXISTS ${PROJECT_SOURCE_DIR}/${folder}/CMakeLists.txt AND NOT folder IN_LIST left_out)
    add_subdirectory(${folder})
  endif()
endforeach()
if(PROJECT_IS_TOP_LEVEL AND EXISTS ${PROJECT_SOURCE_DIR}/packaging/CMakeLists.txt)
  add_subdirectory(packaging)
endif()
