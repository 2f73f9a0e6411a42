# What is sanitized is slower; bounds grow with it.
set(time_factor 1)
if(WEIR_SANITIZE)
  set(time_factor 5)
endif()

# GoogleTest's headers are read once, for all tests. That takes the same options as the tests have.
set(test_headers <gmock/gmock.h> <gtest/gtest.h> <algorithm> <chrono> <deque> <expected> <filesystem> <fstream> <random>
                 <ranges> <thread>)
if(NOT WEIR_SANITIZE)
  file(CONFIGURE OUTPUT test_headers.cpp CONTENT "")
  add_library(weir_test_headers OBJECT ${CMAKE_CURRENT_BINARY_DIR}/test_headers.cpp)
  target_link_libraries(weir_test_headers PRIVATE weir_options GTest::gmock)
  target_precompile_headers(weir_test_headers PRIVATE ${test_headers})
  # Compiling most tests takes far longer than running them. What they test is compiled as it is released.
  target_compile_options(weir_test_headers PUBLIC $<$<CONFIG:RelWithDebInfo>:-Og> $<$<CONFIG:RelWithDebInfo>:-g0>)
endif()

# weir_test(NAME LIBS target... [HEADERS <header>...] [TIMEOUT seconds] [COST seconds]): one GoogleTest binary from the
# sources of this folder's *_test.cpp. HEADERS are precompiled with GoogleTest's. Tests with a higher COST start earlier.
function(weir_test name)
  cmake_parse_arguments(ARG "" "TIMEOUT;COST" "LIBS;SOURCES;HEADERS" ${ARGN})
  if(NOT ARG_TIMEOUT)
    set(ARG_TIMEOUT 120)
  endif()
  if(NOT ARG_COST)
    set(ARG_COST 0)
  endif()
  math(EXPR ARG_TIMEOUT "${time_factor} * ${ARG_TIMEOUT}")
  add_executable(${name} ${ARG_SOURCES})
  if(EXISTS ${CMAKE_CURRENT_SOURCE_DIR}/groups.txt)
    weir_compile_in_groups(${name})
  endif()
  if(NOT WEIR_SANITIZE)
    target_link_libraries(${name} PRIVATE weir_test_headers)
    if(ARG_HEADERS)
      target_precompile_headers(${name} PRIVATE ${test_headers} ${ARG_HEADERS})
    else()
      target_precompile_headers(${name} REUSE_FROM weir_test_headers)
    endif()
  else()
    # As in the top CMakeLists.txt: optimising it would take longer than running it.
    target_compile_options(${name} PRIVATE -O0)
  endif()
  target_link_libraries(${name} PRIVATE weir_options ${ARG_LIBS} GTest::gmock_main)
  gtest_discover_tests(${name} DISCOVERY_TIMEOUT 60 NO_PRETTY_VALUES
                       PROPERTIES TIMEOUT ${ARG_TIMEOUT} COST ${ARG_COST} WORKING_DIRECTORY ${CMAKE_CURRENT_SOURCE_DIR})
endfunction()

# weir_script_test(NAME FILE): a file of tests in Python or JavaScript. run.py makes its skips known to ctest. Those that
# take the binary of an earlier release get the label by which `make upgrade` finds them.
function(weir_script_test name file)
  cmake_path(ABSOLUTE_PATH file)
  add_test(NAME ${name} COMMAND Python3::Interpreter ${PROJECT_SOURCE_DIR}/tests/run.py ${file})
  set_tests_properties(${name} PROPERTIES SKIP_RETURN_CODE 77)
  file(STRINGS ${file} uses REGEX "import .*released(_before_level_9)?(,|$)")
  if(uses)
    set_tests_properties(${name} PROPERTIES LABELS upgrade)
  endif()
endfunction()

# weir_skipped_test(NAME WHY): stands for a test that this build cannot run.
function(weir_skipped_test name why)
  add_test(NAME ${name} COMMAND ${CMAKE_COMMAND} -E echo "SKIPPED ${why}")
  set_tests_properties(${name} PROPERTIES SKIP_REGULAR_EXPRESSION SKIPPED)
endfunction()

# weir_starts_brokers(TEST): tests that start brokers mostly wait. So they run beside each other and beside all others,
# and start before them, the longest first. A few have the machine for themselves. The others' members call an election
# after a second and not after 150 ms, for which a busy machine pauses them often. `make quick` leaves them out by
# their label.
function(weir_starts_brokers test)
  # They measure times, or require that a leader stays one under load.
  set(alone cluster_descriptors_test cluster_failing_flush_test cluster_leader_kill_test cluster_many_topics_test
            cluster_retry_storm_test e2e_console)
  # Twenty seconds or more.
  set(long clients_python_retries_test cluster_alerts_test cluster_figures_test cluster_repair_test
           cluster_small_btrfs_test cluster_small_ext4_test cluster_small_disk_test cluster_small_disk_packs_test
           cluster_tls_test cluster_limping_test cluster_moving_subscribers_test cluster_bucket_test cluster_bucket_edges_test
           cluster_bucket_faults_test cluster_bucket_losses_test cluster_bucket_sweep_test)
  set(cost 20)
  if(test IN_LIST long)
    set(cost 40)
  endif()
  set(is_alone FALSE)
  if(test IN_LIST alone)
    set(is_alone TRUE)
  endif()
  set_tests_properties(${test} PROPERTIES COST ${cost} RUN_SERIAL ${is_alone})
  set_property(TEST ${test} APPEND PROPERTY LABELS cluster)
  if(NOT is_alone)
    set_tests_properties(${test} PROPERTIES ENVIRONMENT_MODIFICATION
                         "WEIR_ELECTION_TIMEOUT_MIN_MS=set:1000;WEIR_ELECTION_TIMEOUT_MAX_MS=set:2000")
  endif()
endfunction()

set(WEIR_TEST_FOLDERS values tls raft wire storage core broker sim clients clients_js clients_python fuzz bench cluster e2e
    CACHE STRING "Folders of tests/ that are built")
foreach(folder ${WEIR_TEST_FOLDERS})
  if(EXISTS ${CMAKE_CURRENT_SOURCE_DIR}/${folder}/CMakeLists.txt)
    add_subdirectory(${folder})
  endif()
endforeach()
# These stand on cluster/, and run wherever it does.
if("cluster" IN_LIST WEIR_TEST_FOLDERS)
  add_subdirectory(kafka)
endif()
