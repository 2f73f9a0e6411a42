find_library(LMDB_LIBRARY lmdb REQUIRED)
find_library(WEIR_ZSTD zstd REQUIRED)
find_package(OpenSSL REQUIRED COMPONENTS Crypto)
file(GLOB_RECURSE sources CONFIGURE_DEPENDS *.cpp)
add_library(weir_storage STATIC ${sources})
weir_compile_in_groups(weir_storage)
target_link_libraries(weir_storage PUBLIC weir_raft weir_checksum
                                   PRIVATE Boost::boost OpenSSL::Crypto ${LMDB_LIBRARY} ${WEIR_ZSTD})
weir_use_headers(standard weir_storage)
