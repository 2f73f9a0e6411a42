find_package(OpenSSL REQUIRED COMPONENTS Crypto)

file(GLOB sources CONFIGURE_DEPENDS *.cpp)
list(FILTER sources EXCLUDE REGEX "/checksum[^/]*$")
add_library(weir_values STATIC ${sources})
weir_compile_in_groups(weir_values)
target_link_libraries(weir_values PUBLIC weir_options PRIVATE Boost::boost OpenSSL::Crypto)
if(NOT WEIR_BUILD_BROKER)
  return()
endif()

# A new commit recompiles only this library, which is one line.
set(generated ${CMAKE_CURRENT_BINARY_DIR}/generated)
add_custom_target(
  weir_find_version
  COMMAND ${CMAKE_COMMAND} -DRELEASE=${PROJECT_VERSION} -DSOURCE=${PROJECT_SOURCE_DIR} -DOUT=${generated}
          -P ${CMAKE_CURRENT_SOURCE_DIR}/version.cmake
  BYPRODUCTS ${generated}/version.cpp ${generated}/version.txt
  COMMENT "Reading the commit"
  VERBATIM)
add_library(weir_version STATIC ${generated}/version.cpp)
add_dependencies(weir_version weir_find_version)
target_link_libraries(weir_version PUBLIC weir_options)

# Clients need no checksums, and so no xxHash. It is compiled in: its header is all that is needed.
find_path(XXHASH_INCLUDE xxhash.h REQUIRED)
mark_as_advanced(XXHASH_INCLUDE)
add_library(weir_checksum STATIC checksum.cpp checksum_avx2.cpp)
target_link_libraries(weir_checksum PUBLIC weir_options)
if(CMAKE_SYSTEM_PROCESSOR STREQUAL "x86_64")
  set_source_files_properties(checksum_avx2.cpp PROPERTIES COMPILE_OPTIONS -mavx2)
  target_compile_definitions(weir_checksum PRIVATE WEIR_WITH_AVX2)
endif()

# Nor do they decompress anything.
find_package(ZLIB REQUIRED)
find_library(WEIR_ZSTD zstd REQUIRED)
find_library(WEIR_SNAPPY snappy REQUIRED)
find_library(WEIR_LZ4 lz4 REQUIRED)
file(GLOB sources CONFIGURE_DEPENDS compression/*.cpp)
add_library(weir_compression STATIC ${sources})
weir_compile_in_groups(weir_compression)
target_link_libraries(weir_compression PUBLIC weir_options ZLIB::ZLIB ${WEIR_ZSTD} ${WEIR_SNAPPY} ${WEIR_LZ4}
                                              PRIVATE Boost::boost)
