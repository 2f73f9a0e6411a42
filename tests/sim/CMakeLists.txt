# The simulator: everything but its tests and its main is one library.
file(GLOB sources CONFIGURE_DEPENDS *.cpp checkers/*.cpp workload/*.cpp)
file(GLOB test_sources CONFIGURE_DEPENDS *_test.cpp)
list(REMOVE_ITEM sources ${CMAKE_CURRENT_SOURCE_DIR}/main.cpp ${test_sources})
add_library(weir_sim_cluster STATIC ${sources})
weir_compile_in_groups(weir_sim_cluster)
weir_use_headers(core weir_sim_cluster)
target_link_libraries(weir_sim_cluster PUBLIC weir_core)
# A seed takes a tenth less time with the broker's allocator. Sanitizers have their own.
if(NOT WEIR_SANITIZE)
  target_link_libraries(weir_sim_cluster PUBLIC ${WEIR_JEMALLOC})
endif()

add_executable(weir_sim main.cpp)
target_link_libraries(weir_sim PRIVATE weir_sim_cluster)

# A slice of `make sim`, which is smaller under sanitizers.
if(test_sources)
  weir_test(sim_test SOURCES ${test_sources} LIBS weir_sim_cluster TIMEOUT 1800 COST 60)
endif()

# The same cluster once more, with a copy of the core in which mistakes can be switched on (mutants/README.md). `make
# mutants` runs them all, `make check` a few of them.
if(NOT WEIR_SANITIZE)
  find_package(Python3 REQUIRED COMPONENTS Interpreter)
  add_test(NAME Mutants.AreWoven COMMAND Python3::Interpreter ${CMAKE_CURRENT_SOURCE_DIR}/mutants/weave_test.py)
  set_tests_properties(Mutants.AreWoven PROPERTIES TIMEOUT 60 ENVIRONMENT PYTHONDONTWRITEBYTECODE=1)

  set(woven ${CMAKE_CURRENT_BINARY_DIR}/woven)
  file(GLOB_RECURSE core_files RELATIVE ${CMAKE_SOURCE_DIR} CONFIGURE_DEPENDS ${CMAKE_SOURCE_DIR}/raft/*.?pp
                                                                            ${CMAKE_SOURCE_DIR}/broker/core/*.?pp)
  list(TRANSFORM core_files PREPEND ${woven}/ OUTPUT_VARIABLE woven_files)
  list(APPEND woven_files ${woven}/woven_mistakes.cpp)
  list(TRANSFORM core_files PREPEND ${CMAKE_SOURCE_DIR}/)
  add_custom_command(
    OUTPUT ${woven_files}
    COMMAND Python3::Interpreter tests/sim/mutants/weave.py ${woven}
    DEPENDS mutants/weave.py mutants/mistakes.diff ${core_files}
    WORKING_DIRECTORY ${CMAKE_SOURCE_DIR}
    VERBATIM)
  add_library(weir_mutable_core OBJECT EXCLUDE_FROM_ALL ${woven_files})
  foreach(part raft broker)
    configure_file(${CMAKE_SOURCE_DIR}/${part}/groups.txt ${woven}/${part}/groups.txt COPYONLY)
    weir_compile_in_groups(weir_mutable_core ${woven}/${part})
  endforeach()
  # It counts its work (work_counter.hpp).
  target_compile_options(weir_mutable_core PRIVATE -fsanitize-coverage=trace-pc)
  # Before the root: whoever includes a header of the core gets the woven one.
  target_include_directories(weir_mutable_core BEFORE PUBLIC ${woven})
  target_link_libraries(weir_mutable_core PUBLIC weir_wire weir_storage weir_values ${WEIR_UTF8PROC_LIBRARY})
  # As for tests: compiling it takes longer than the few mistakes of a test run.
  target_compile_options(weir_mutable_core PRIVATE $<$<CONFIG:RelWithDebInfo>:-O1> $<$<CONFIG:RelWithDebInfo>:-g0>)

  # Its objects come before all libraries, so nothing is taken from weir_core, for which the simulator was compiled.
  file(GLOB mutant_sources CONFIGURE_DEPENDS mutants/*.cpp)
  add_executable(weir_mutants EXCLUDE_FROM_ALL ${mutant_sources})
  weir_compile_in_groups(weir_mutants)
  target_link_libraries(weir_mutants PRIVATE weir_mutable_core weir_sim_cluster)
  # weir_sim with that core, and without a mistake: `make turns`.
  add_executable(weir_turns EXCLUDE_FROM_ALL main.cpp mutants/mutants.cpp mutants/block_hook.cpp)
  weir_compile_in_groups(weir_turns)
  target_link_libraries(weir_turns PRIVATE weir_mutable_core weir_sim_cluster)
  add_dependencies(weir_extras weir_mutants weir_turns)
  add_test(NAME Mutants.AreSeen CONFIGURATIONS extras
           COMMAND weir_mutants --seeds 100 --jobs 1 --hints ${CMAKE_CURRENT_SOURCE_DIR}/mutants/hints.txt
                                        vote_before_disk half_elects half_commits
                                        stale_log_elected matched_before_disk dedup_before_entry
                                        change_before_noop two_changes no_fallback learner_counts
                                        removed_leader_stays any_life_counts)
  set_tests_properties(Mutants.AreSeen PROPERTIES TIMEOUT 300 LABELS extras)
else()
  weir_skipped_test(Mutants "under a sanitizer, each seed is too slow")
endif()
