find_package(Boost 1.81 CONFIG REQUIRED COMPONENTS json url)
# fmt and spdlog are compiled from their headers: Debian has no static archive of them, which the tarball would need.
find_package(fmt REQUIRED)
find_package(OpenSSL REQUIRED)
find_package(pugixml CONFIG REQUIRED)
find_path(SPDLOG_INCLUDE spdlog/spdlog.h REQUIRED)
mark_as_advanced(SPDLOG_INCLUDE)

# The core has no Asio, no threads and no files. The simulator links it, and nothing else of the broker.
file(GLOB_RECURSE core_sources CONFIGURE_DEPENDS core/*.cpp)
add_library(weir_core STATIC ${core_sources})
weir_compile_in_groups(weir_core)
weir_use_headers(core weir_core)
# Statically where there is an archive: the shared library has another name in each release of Debian.
find_library(WEIR_UTF8PROC_LIBRARY NAMES libutf8proc.a utf8proc NAMES_PER_DIR REQUIRED)
mark_as_advanced(WEIR_UTF8PROC_LIBRARY)
target_link_libraries(weir_core PUBLIC weir_raft weir_wire weir_storage PRIVATE weir_values ${WEIR_UTF8PROC_LIBRARY})

# The shell gives the core its threads, files and sockets, and serves HTTP.
file(GLOB_RECURSE broker_sources CONFIGURE_DEPENDS *.cpp)
list(FILTER broker_sources EXCLUDE REGEX "^${CMAKE_CURRENT_SOURCE_DIR}/core/")
set(commands main.cpp app/copy_commands.cpp app/serve_command.cpp)
list(TRANSFORM commands PREPEND ${CMAKE_CURRENT_SOURCE_DIR}/)
list(REMOVE_ITEM broker_sources ${commands})
add_library(weir_broker STATIC ${broker_sources})
weir_compile_in_groups(weir_broker)
weir_use_headers(boost weir_broker)

# The console's files are a part of the binary: routes/console.cpp includes them as a table.
set(console ${CMAKE_CURRENT_SOURCE_DIR}/console)
set(console_table ${CMAKE_CURRENT_BINARY_DIR}/generated/broker/console/files.inc)
file(GLOB_RECURSE console_files RELATIVE ${console} CONFIGURE_DEPENDS ${console}/*.html ${console}/*.css ${console}/*.js)
list(TRANSFORM console_files PREPEND ${console}/ OUTPUT_VARIABLE console_sources)
add_custom_command(
  OUTPUT ${console_table}
  COMMAND ${CMAKE_COMMAND} "-DOUT=${console_table}" "-DFILES=${console_files}" -P ${console}/embed.cmake
  DEPENDS ${console}/embed.cmake ${console_sources}
  VERBATIM)
add_custom_target(weir_console_table DEPENDS ${console_table})
add_dependencies(weir_broker weir_console_table)
target_include_directories(weir_broker PRIVATE ${CMAKE_CURRENT_BINARY_DIR}/generated)

target_compile_definitions(weir_broker PRIVATE SPDLOG_FMT_EXTERNAL WEIR_VERSION="${PROJECT_VERSION}")
# /v1/schema/ serves these files as they were when the broker was built.
foreach(schema client entry)
  set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${PROJECT_SOURCE_DIR}/wire/${schema}.fbs)
  file(READ ${PROJECT_SOURCE_DIR}/wire/${schema}.fbs text)
  file(CONFIGURE OUTPUT generated/wire/${schema}_fbs.inc CONTENT "R\"fbs(@text@)fbs\"\n" @ONLY)
endforeach()
target_include_directories(weir_broker PRIVATE ${CMAKE_CURRENT_BINARY_DIR}/generated)
if(CMAKE_CXX_COMPILER_ID STREQUAL "GNU")
  # Asio's coroutine frames have their own operators new and delete, which g++ takes for mismatched ones.
  target_compile_options(weir_broker PRIVATE -Wno-mismatched-new-delete)
endif()
target_link_libraries(weir_broker PUBLIC weir_core weir_values weir_compression weir_version weir_tls weir_asio
                                         Boost::json Boost::url
                                  PRIVATE weir_outgoing fmt::fmt-header-only OpenSSL::Crypto pugixml::pugixml)
target_include_directories(weir_broker SYSTEM PRIVATE ${SPDLOG_INCLUDE})

# The commands are one group, because CLI11 is compiled anew for each.
add_library(weir_commands STATIC ${commands} ../bench/command.cpp)
weir_compile_in_groups(weir_commands)
weir_use_headers(boost weir_commands)
target_link_libraries(weir_commands PRIVATE weir_broker weir_cli weir_dev weir_bench fmt::fmt-header-only)

# Of a template's instances the linker keeps the first. So the optimised groups come before all others.
set(optimised weir_raft weir_client_codec weir_wire weir_storage weir_core weir_broker weir_client weir_bench)
list(TRANSFORM optimised REPLACE "(.+)" "$<FILTER:$<TARGET_OBJECTS:\\1>,EXCLUDE,-O.[.]cxx>")
add_executable(weir ${optimised})
set_target_properties(weir PROPERTIES LINKER_LANGUAGE CXX)
target_link_libraries(weir PRIVATE weir_commands)
# The C++ runtime of GCC 16 is newer than Debian's.
if(NOT WEIR_SANITIZE)
  target_link_options(weir PRIVATE -static-libstdc++ -static-libgcc)
endif()
# Memory is often freed by another thread (docs/design/limits.md#allocator). Sanitizers have their own allocator.
if(NOT WEIR_SANITIZE)
  find_library(WEIR_JEMALLOC jemalloc REQUIRED)
  execute_process(COMMAND ${CMAKE_NM} --dynamic --defined-only ${WEIR_JEMALLOC} OUTPUT_VARIABLE replaced ERROR_QUIET)
  if(replaced MATCHES " free\n" AND NOT replaced MATCHES " aligned_alloc\n")
    message(WARNING "${WEIR_JEMALLOC} replaces free but not aligned_alloc, so weir uses the C library's slower allocator.")
  else()
    target_link_libraries(weir PRIVATE ${WEIR_JEMALLOC})
  endif()
endif()
