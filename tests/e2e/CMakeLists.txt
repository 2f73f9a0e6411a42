# The house's rules, the README and the container files, each as a test.
find_package(Python3 COMPONENTS Interpreter REQUIRED)

add_test(NAME tidy COMMAND Python3::Interpreter ${CMAKE_SOURCE_DIR}/tests/tidy.py ${CMAKE_SOURCE_DIR})
set_tests_properties(tidy PROPERTIES COST 10)
add_test(NAME tidy_self_test COMMAND Python3::Interpreter ${CMAKE_SOURCE_DIR}/tests/tidy.py --self-test)
foreach(name new_lines failures)
  add_test(NAME ci_${name} COMMAND Python3::Interpreter ${CMAKE_CURRENT_SOURCE_DIR}/${name}_test.py)
endforeach()

if(TARGET weir)
  set(names api api_rows broken_cluster browser console console_groups console_rights cookie docker documents
            event_source example_log manual metrics pipeline proxy readme recipes signed_in tools tutorial)
  if(WEIR_SANITIZE)
    list(REMOVE_ITEM names docker)  # a container has another build, with other libraries
  endif()
  math(EXPR timeout "${time_factor} * 500")  # a browser takes minutes on a machine that has much else to do
  foreach(name ${names})
    add_test(NAME e2e_${name} COMMAND Python3::Interpreter ${CMAKE_CURRENT_SOURCE_DIR}/${name}_test.py)
    set_tests_properties(
      e2e_${name}
      PROPERTIES TIMEOUT ${timeout}
                 ENVIRONMENT "WEIR_BINARY=$<TARGET_FILE:weir>;WEIR_TIME_FACTOR=${time_factor};PYTHONDONTWRITEBYTECODE=1")
    weir_starts_brokers(e2e_${name})
  endforeach()
endif()
