# The targets with a replayer for every build; with WEIR_FUZZ (preset fuzz, clang) the libFuzzer binary as well.
add_library(weir_fuzz_targets STATIC targets.cpp access_targets.cpp http_targets.cpp jwt_targets.cpp kafka_targets.cpp pack_targets.cpp tls_targets.cpp wire_targets.cpp ../wire/samples.cpp)
weir_compile_in_groups(weir_fuzz_targets)
target_link_libraries(weir_fuzz_targets PUBLIC weir_options weir_broker weir_tls weir_wire GTest::gtest)

weir_test(fuzz_test SOURCES replay_test.cpp LIBS weir_fuzz_targets COST 10)
target_compile_definitions(fuzz_test PRIVATE WEIR_FUZZ_CORPUS="${CMAKE_CURRENT_SOURCE_DIR}/corpus")

if(WEIR_FUZZ)
  add_executable(weir_fuzz libfuzzer.cpp)
  target_link_libraries(weir_fuzz PRIVATE weir_fuzz_targets)
  target_link_options(weir_fuzz PRIVATE -fsanitize=fuzzer)
endif()
