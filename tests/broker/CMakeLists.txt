file(GLOB sources CONFIGURE_DEPENDS *.cpp)
# A node in the test's hands.
list(APPEND sources ../support/core/node_fixture.cpp ../support/core/samples.cpp ../sim/sim_log_store.cpp ../sim/sim_snapshot.cpp)
weir_test(broker_test SOURCES ${sources} LIBS weir_broker weir_client weir_tls)

file(GLOB s3_sources CONFIGURE_DEPENDS s3/*.cpp)
weir_test(s3_test SOURCES ${s3_sources} LIBS weir_broker)
