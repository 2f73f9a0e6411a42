# Real processes on loopback: each test starts up to six brokers.
if(NOT TARGET weir)
  return()
endif()
find_package(Python3 COMPONENTS Interpreter REQUIRED)

# client_behaviour_test.py uses the C++ client through it.
find_package(Boost 1.81 CONFIG REQUIRED COMPONENTS json)
add_executable(driver_in_cpp ../support/driver_in_cpp.cpp)
target_compile_options(driver_in_cpp PRIVATE -O0 -g0)
target_link_libraries(driver_in_cpp PRIVATE weir_options weir_client Boost::json)

# commute_test.py runs it.
add_executable(commuter_in_cpp ../support/commuter_in_cpp.cpp)
target_compile_options(commuter_in_cpp PRIVATE -O0 -g0)
target_link_libraries(commuter_in_cpp PRIVATE weir_options weir_client)

# cpp_publisher_test.py runs it.
add_executable(numbered_publisher ../support/numbered_publisher.cpp)
target_compile_options(numbered_publisher PRIVATE -O0 -g0)
target_link_libraries(numbered_publisher PRIVATE weir_options weir_client)

# s3_driven.py uses the broker's S3 client through it.
add_executable(s3_driver ../support/s3_driver.cpp)
target_compile_options(s3_driver PRIVATE -O0 -g0)
target_link_libraries(s3_driver PRIVATE weir_options weir_broker)

# failing_disk.py, read_errors_test.py and limping.py preload them into brokers. They define functions that fortified
# headers would wrap.
if(NOT WEIR_SANITIZE)
  foreach(module failing_disk other_lmdb slow_machine)
    add_library(${module} MODULE ../support/${module}.cpp)
    set_target_properties(${module} PROPERTIES PREFIX "" LIBRARY_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR})
    target_compile_options(${module} PRIVATE -O0 -g0 -U_FORTIFY_SOURCE)
    target_link_libraries(${module} PRIVATE weir_options)
  endforeach()
endif()

file(GLOB_RECURSE tests CONFIGURE_DEPENDS *_test.py)
if(WEIR_SANITIZE)
  list(REMOVE_ITEM tests ${CMAKE_CURRENT_SOURCE_DIR}/load/memory_test.py)
  weir_skipped_test(cluster_memory_test "a sanitizer needs more memory than this test allows a broker")
  list(REMOVE_ITEM tests ${CMAKE_CURRENT_SOURCE_DIR}/load/resent_ids_test.py)
  weir_skipped_test(cluster_resent_ids_test "a sanitizer needs more memory than this test allows a broker")
  list(REMOVE_ITEM tests ${CMAKE_CURRENT_SOURCE_DIR}/disks/fault_sweep_test.py)
  weir_skipped_test(cluster_fault_sweep_test "a sanitizer replaces the same functions as the failing disk")
  list(REMOVE_ITEM tests ${CMAKE_CURRENT_SOURCE_DIR}/disks/read_errors_test.py)
  weir_skipped_test(cluster_read_errors_test "a sanitizer replaces the same functions as the failing disk")
  list(REMOVE_ITEM tests ${CMAKE_CURRENT_SOURCE_DIR}/operating/garbled_errors_test.py)
  weir_skipped_test(cluster_garbled_errors_test "a sanitizer replaces the same functions as the failing disk")
  list(REMOVE_ITEM tests ${CMAKE_CURRENT_SOURCE_DIR}/members/limping_test.py)
  weir_skipped_test(cluster_limping_test "a sanitizer replaces the same functions as the slow machine")
endif()
if(WEIR_SANITIZE STREQUAL "thread")
  list(REMOVE_ITEM tests ${CMAKE_CURRENT_SOURCE_DIR}/commands/figures_test.py)
  weir_skipped_test(cluster_figures_test "the scripts that measure give up on brokers as slow as tsan makes them")
endif()
foreach(test ${tests})
  get_filename_component(name ${test} NAME_WE)
  weir_script_test(cluster_${name} ${test})
  math(EXPR timeout "360 * ${time_factor}")
  # It runs every benchmark, each with a bound of its own.
  if(name STREQUAL "figures_test")
    math(EXPR timeout "4 * ${timeout}")
  endif()
  set_tests_properties(
    cluster_${name}
    PROPERTIES TIMEOUT ${timeout}
               ENVIRONMENT "WEIR_BINARY=$<TARGET_FILE:weir>;WEIR_TIME_FACTOR=${time_factor};PYTHONDONTWRITEBYTECODE=1")
  weir_starts_brokers(cluster_${name})
endforeach()
