# The JavaScript client, with real brokers and servers that fail on purpose.
find_program(WEIR_NODE node)
if(WEIR_NODE)
  execute_process(COMMAND ${WEIR_NODE} -p "parseInt(process.versions.node)" OUTPUT_VARIABLE node_version)
endif()
if(NOT TARGET weir OR NOT WEIR_NODE OR node_version LESS 20)
  message(STATUS "The JavaScript client is not tested: that needs the target weir and Node 20")
  return()
endif()

math(EXPR timeout "180 * ${time_factor}")
foreach(name claims cluster faults frames group keys node order package page pipeline publish queue released_client
             socket stream table token values worker)
  add_test(NAME clients_js_${name}
           COMMAND ${WEIR_NODE} --test-reporter=spec ${CMAKE_CURRENT_SOURCE_DIR}/${name}_test.js)
  set_tests_properties(
    clients_js_${name}
    PROPERTIES TIMEOUT ${timeout}
               ENVIRONMENT "WEIR_BINARY=$<TARGET_FILE:weir>;WEIR_RELEASED_BINARY=${WEIR_RELEASED_BINARY};WEIR_TIME_FACTOR=${time_factor}")
  weir_starts_brokers(clients_js_${name})
endforeach()

# Those who would rather have a client of their own generate one from /openapi.json.
find_package(Python3 COMPONENTS Interpreter REQUIRED)
add_test(NAME clients_js_generated
         COMMAND Python3::Interpreter ${CMAKE_SOURCE_DIR}/tests/e2e/generated_client_test.py)
set_tests_properties(
  clients_js_generated
  PROPERTIES TIMEOUT ${timeout}
             ENVIRONMENT "WEIR_BINARY=$<TARGET_FILE:weir>;WEIR_TIME_FACTOR=${time_factor};PYTHONDONTWRITEBYTECODE=1")
weir_starts_brokers(clients_js_generated)
