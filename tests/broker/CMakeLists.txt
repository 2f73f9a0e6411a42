file(GLOB sources CONFIGURE_DEPENDS *.cpp)
# A node in the test's hands.
list(APPEND sources ../support/core/node_fixture.cpp ../support/core/samples.cpp ../sim/sim_log_store.cpp ../sim/sim_snapshot.cpp)
# Copies of two sources, in which mistakes can be switched on. The linker prefers them to those of the libraries.
find_package(Python3 REQUIRED COMPONENTS Interpreter)
set(mutable broker/core/reading/filter_index.cpp broker/service/read/delivery.cpp)
list(TRANSFORM mutable PREPEND ${CMAKE_CURRENT_BINARY_DIR}/woven/ OUTPUT_VARIABLE woven)
list(APPEND woven ${CMAKE_CURRENT_BINARY_DIR}/woven/woven_mistakes.cpp)
list(TRANSFORM mutable PREPEND ${PROJECT_SOURCE_DIR}/)
add_custom_command(
  OUTPUT ${woven}
  COMMAND Python3::Interpreter tests/sim/mutants/weave.py ${CMAKE_CURRENT_BINARY_DIR}/woven delivery
  DEPENDS ../sim/mutants/weave.py delivery_mistakes.diff ${mutable}
  WORKING_DIRECTORY ${PROJECT_SOURCE_DIR}
  VERBATIM)
list(APPEND sources ${woven})
weir_test(broker_test SOURCES ${sources} LIBS weir_broker weir_client weir_tls HEADERS <tests/broker/http_fixture.hpp>)

file(GLOB s3_sources CONFIGURE_DEPENDS s3/*.cpp)
weir_test(s3_test SOURCES ${s3_sources} LIBS weir_broker)
