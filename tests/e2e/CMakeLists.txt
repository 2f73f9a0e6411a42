# The house's rules, the README and the container files, each as a test.
find_package(Python3 COMPONENTS Interpreter REQUIRED)

add_test(NAME tidy COMMAND Python3::Interpreter ${CMAKE_SOURCE_DIR}/tests/tidy.py ${CMAKE_SOURCE_DIR})
set_tests_properties(tidy PROPERTIES COST 10)
add_test(NAME tidy_self_test COMMAND Python3::Interpreter ${CMAKE_SOURCE_DIR}/tests/tidy.py --self-test)
set(of_ci new_lines failures skips release_check)
foreach(name ${of_ci})
  weir_script_test(ci_${name} ${name}_test.py)
  set_tests_properties(ci_${name} PROPERTIES ENVIRONMENT PYTHONDONTWRITEBYTECODE=1)
endforeach()

if(TARGET weir)
  file(GLOB names CONFIGURE_DEPENDS RELATIVE ${CMAKE_CURRENT_SOURCE_DIR} *_test.py)
  list(TRANSFORM names REPLACE "_test.py$" "")
  list(REMOVE_ITEM names ${of_ci} generated_client)  # the last one runs with clients_js/
  if(WEIR_SANITIZE)
    list(REMOVE_ITEM names docker)
    weir_skipped_test(e2e_docker "a container has a build without sanitizers")
  endif()
  math(EXPR timeout "${time_factor} * 500")  # a browser takes minutes on a machine that has much else to do
  foreach(name ${names})
    weir_script_test(e2e_${name} ${name}_test.py)
    set_tests_properties(
      e2e_${name}
      PROPERTIES TIMEOUT ${timeout}
                 ENVIRONMENT "WEIR_BINARY=$<TARGET_FILE:weir>;WEIR_TIME_FACTOR=${time_factor};PYTHONDONTWRITEBYTECODE=1")
    weir_starts_brokers(e2e_${name})
  endforeach()
endif()
