# The Python client against real brokers and faulty servers.
if(NOT TARGET weir)
  return()
endif()
find_package(Python3 3.11 COMPONENTS Interpreter REQUIRED)

file(GLOB tests CONFIGURE_DEPENDS *_test.py)
if(NOT WEIR_RELEASED_BINARY)
  list(REMOVE_ITEM tests ${CMAKE_CURRENT_SOURCE_DIR}/released_broker_test.py)
endif()
foreach(test ${tests})
  get_filename_component(name ${test} NAME_WE)
  add_test(NAME clients_python_${name} COMMAND Python3::Interpreter ${test})
  math(EXPR timeout "180 * ${time_factor}")
  set_tests_properties(
    clients_python_${name}
    PROPERTIES TIMEOUT ${timeout}
               ENVIRONMENT "WEIR_BINARY=$<TARGET_FILE:weir>;WEIR_RELEASED_BINARY=${WEIR_RELEASED_BINARY};WEIR_TIME_FACTOR=${time_factor};PYTHONDONTWRITEBYTECODE=1")
  weir_starts_brokers(clients_python_${name})
endforeach()
