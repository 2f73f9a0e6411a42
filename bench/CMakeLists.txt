find_package(fmt REQUIRED)

# `weir bench`: drives a cluster from outside and counts. Part of the one binary.
file(GLOB sources CONFIGURE_DEPENDS *.cpp)
# broker/CMakeLists.txt compiles command.cpp with the other commands.
list(FILTER sources EXCLUDE REGEX "/command\\.cpp$")
add_library(weir_bench STATIC ${sources})
weir_compile_in_groups(weir_bench)
weir_use_headers(boost weir_bench)
target_link_libraries(weir_bench PUBLIC weir_options weir_cli weir_client
                                 PRIVATE weir_wire weir_tls weir_asio fmt::fmt-header-only)

# What other brokers speak, for bench/run compare: measured by the same program as weir.
file(GLOB peer_sources CONFIGURE_DEPENDS compare/*.cpp)
list(FILTER peer_sources EXCLUDE REGEX "/main\\.cpp$")
add_library(weir_peer_protocols STATIC ${peer_sources})
weir_compile_in_groups(weir_peer_protocols ${CMAKE_CURRENT_SOURCE_DIR}/compare)
target_link_libraries(weir_peer_protocols PUBLIC weir_bench PRIVATE fmt::fmt-header-only)
add_executable(weir_peers EXCLUDE_FROM_ALL compare/main.cpp)
target_link_libraries(weir_peers PRIVATE weir_options weir_peer_protocols fmt::fmt-header-only)

# The generator and the floor of bench/run live. In every build: the tests of bench/run need it.
find_package(OpenSSL REQUIRED)
file(GLOB live_sources CONFIGURE_DEPENDS live/*.cpp)
add_executable(live_bench ${live_sources})
weir_compile_in_groups(live_bench ${CMAKE_CURRENT_SOURCE_DIR}/live)
target_link_libraries(live_bench PRIVATE weir_options weir_bench OpenSSL::SSL Threads::Threads)

# The hot paths one by one, without a cluster: weir_micro --benchmark_filter=NAME. The binary alone builds without it.
if(WEIR_BUILD_TESTS)
  find_package(benchmark REQUIRED)
  find_package(simdjson REQUIRED)
  file(GLOB micro_sources CONFIGURE_DEPENDS micro/*.cpp)
  add_executable(weir_micro EXCLUDE_FROM_ALL ${micro_sources})
  weir_compile_in_groups(weir_micro ${CMAKE_CURRENT_SOURCE_DIR}/micro)
  target_link_libraries(weir_micro PRIVATE weir_options weir_broker weir_bench simdjson::simdjson
                        benchmark::benchmark_main)
  add_dependencies(weir_extras weir_peers weir_micro)
endif()
