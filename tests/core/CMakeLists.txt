file(GLOB_RECURSE sources CONFIGURE_DEPENDS *.cpp ${CMAKE_SOURCE_DIR}/tests/support/core/*.cpp)
weir_test(core_test SOURCES ${sources} ${CMAKE_SOURCE_DIR}/tests/sim/sim_log_store.cpp
                            ${CMAKE_SOURCE_DIR}/tests/sim/sim_snapshot.cpp LIBS weir_core weir_compression
          HEADERS <tests/support/core/node_fixture.hpp> <tests/support/core/samples.hpp>)
