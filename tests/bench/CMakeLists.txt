find_package(fmt REQUIRED)

file(GLOB sources CONFIGURE_DEPENDS *.cpp)
weir_test(bench_test SOURCES ${sources} LIBS weir_bench weir_peer_protocols fmt::fmt-header-only)

find_package(Python3 REQUIRED COMPONENTS Interpreter)
add_test(NAME bench_suite COMMAND Python3::Interpreter ${CMAKE_CURRENT_SOURCE_DIR}/suite_test.py)
set_tests_properties(bench_suite PROPERTIES TIMEOUT 60 ENVIRONMENT PYTHONDONTWRITEBYTECODE=1)
if(NOT WEIR_SANITIZE STREQUAL "thread")
  # That every micro benchmark runs, not how long it takes. Parts of a second each: sanitized builds are slower.
  add_test(NAME bench_micro CONFIGURATIONS extras COMMAND Python3::Interpreter ${CMAKE_CURRENT_SOURCE_DIR}/micro_test.py)
  set_tests_properties(bench_micro PROPERTIES TIMEOUT 600 LABELS extras
                       ENVIRONMENT "WEIR_MICRO=$<TARGET_FILE:weir_micro>;PYTHONDONTWRITEBYTECODE=1")
else()
  weir_skipped_test(bench_micro "one thread has no races, and needs ten minutes under tsan")
endif()
