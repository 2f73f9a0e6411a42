# What `cmake --install` and `make package` install. README.md says how to use both.
include(CMakePackageConfigHelpers)

# --- The C++ library, component dev: headers, one static library, and how CMake and pkg-config find them.
set(header_folder ${CMAKE_INSTALL_INCLUDEDIR}/weir-client)
set(cmake_folder ${CMAKE_INSTALL_LIBDIR}/cmake/weir)
file(GLOB headers CONFIGURE_DEPENDS ${PROJECT_SOURCE_DIR}/clients/cpp/*.hpp)
foreach(header IN LISTS headers)
  # Those that include Boost are for the library's own sources.
  file(STRINGS ${header} boost REGEX "#include <boost/" LIMIT_COUNT 1)
  if(boost)
    list(REMOVE_ITEM headers ${header})
  endif()
endforeach()
install(FILES ${headers} DESTINATION ${header_folder}/clients/cpp COMPONENT dev)
install(DIRECTORY ${PROJECT_SOURCE_DIR}/include/ DESTINATION ${header_folder} COMPONENT dev)
install(TARGETS weir_client_archive EXPORT weir-client
        ARCHIVE DESTINATION ${CMAKE_INSTALL_LIBDIR} COMPONENT dev INCLUDES DESTINATION ${header_folder})
install(EXPORT weir-client NAMESPACE weir:: DESTINATION ${cmake_folder} COMPONENT dev)
configure_package_config_file(weir-config.cmake.in weir-config.cmake INSTALL_DESTINATION ${cmake_folder})
write_basic_package_version_file(weir-config-version.cmake COMPATIBILITY SameMajorVersion)
install(FILES ${CMAKE_CURRENT_BINARY_DIR}/weir-config.cmake ${CMAKE_CURRENT_BINARY_DIR}/weir-config-version.cmake
        DESTINATION ${cmake_folder} COMPONENT dev)
configure_file(weir-client.pc.in weir-client.pc @ONLY)
install(FILES ${CMAKE_CURRENT_BINARY_DIR}/weir-client.pc DESTINATION ${CMAKE_INSTALL_LIBDIR}/pkgconfig COMPONENT dev)
install(FILES ${PROJECT_SOURCE_DIR}/LICENSE DESTINATION share/doc/weir-dev RENAME copyright COMPONENT dev)
if(NOT WEIR_BUILD_BROKER)
  return()
endif()

# --- The broker with the command line, component broker.
install(TARGETS weir RUNTIME DESTINATION ${CMAKE_INSTALL_BINDIR} COMPONENT broker)
# The texts are made from what the binary says about itself.
find_package(Python3 REQUIRED COMPONENTS Interpreter)
set(texts ${CMAKE_CURRENT_BINARY_DIR}/texts)
file(GLOB scripts CONFIGURE_DEPENDS *.py)
add_custom_command(
  OUTPUT ${texts}/weir.toml ${texts}/weir.bash ${texts}/weir.1.gz ${texts}/weir.toml.5.gz
  COMMAND ${CMAKE_COMMAND} -E env PYTHONDONTWRITEBYTECODE=1 $<TARGET_FILE:Python3::Interpreter>
          ${CMAKE_CURRENT_SOURCE_DIR}/make_texts.py $<TARGET_FILE:weir> ${texts}
  DEPENDS weir ${scripts}
  VERBATIM)
# The manual is copied each time, as its links decide which files it has.
add_custom_target(
  weir_texts ALL
  COMMAND $<TARGET_FILE:Python3::Interpreter> ${CMAKE_CURRENT_SOURCE_DIR}/manual_copy.py ${PROJECT_SOURCE_DIR}
          ${CMAKE_CURRENT_BINARY_DIR}/manual
  DEPENDS ${texts}/weir.toml
  VERBATIM)
install(FILES ${texts}/weir.1.gz DESTINATION share/man/man1 COMPONENT broker)
install(FILES ${texts}/weir.toml.5.gz DESTINATION share/man/man5 COMPONENT broker)
install(FILES ${texts}/weir.bash DESTINATION share/bash-completion/completions RENAME weir COMPONENT broker)
# prepare.sh copies the settings to /etc. As a part of the package, they would make each upgrade ask about changed ones.
install(FILES ${texts}/weir.toml DESTINATION share/weir COMPONENT broker)
install(PROGRAMS prepare.sh DESTINATION share/weir COMPONENT broker)
install(FILES ${PROJECT_SOURCE_DIR}/LICENSE DESTINATION share/doc/weir RENAME copyright COMPONENT broker)
install(DIRECTORY ${CMAKE_CURRENT_BINARY_DIR}/manual/ DESTINATION share/doc/weir COMPONENT broker)
install(CODE "set(source \"${CMAKE_CURRENT_SOURCE_DIR}\")" COMPONENT broker)
install(SCRIPT install_service.cmake COMPONENT broker)

include(standalone.cmake)

# --- `make package`: weir, weir-dbgsym and weir-dev for Debian, and everything as a tarball.
set(CPACK_GENERATOR DEB TGZ)
set(CPACK_PACKAGE_VENDOR weir)
set(CPACK_PACKAGE_CONTACT "weir <weir@localhost>")
set(CPACK_COMPONENTS_ALL broker dev)
set(CPACK_STRIP_FILES ON)
set(CPACK_WEIR_VERSION_FILE ${PROJECT_BINARY_DIR}/values/generated/version.txt)
set(CPACK_WEIR_PROCESSOR ${CMAKE_SYSTEM_PROCESSOR})
set(CPACK_PROJECT_CONFIG_FILE ${CMAKE_CURRENT_SOURCE_DIR}/cpack_options.cmake)
set(CPACK_DEB_COMPONENT_INSTALL ON)
set(CPACK_DEBIAN_FILE_NAME DEB-DEFAULT)
set(CPACK_DEBIAN_PACKAGE_SHLIBDEPS ON)
set(CPACK_DEBIAN_PACKAGE_CONTROL_STRICT_PERMISSION ON)
set(CPACK_DEBIAN_BROKER_PACKAGE_NAME weir)
set(CPACK_DEBIAN_BROKER_PACKAGE_SECTION net)
set(CPACK_DEBIAN_BROKER_DESCRIPTION "event streaming broker with a replicated log
weir stores events in topics and replicates them with Raft. Programs publish
and read over HTTP, server-sent events and WebSocket.
.
This package has the broker, the commands of its clients, and a service for
systemd.")
set(CPACK_DEBIAN_BROKER_PACKAGE_DEPENDS "ca-certificates, passwd")
set(CPACK_DEBIAN_BROKER_DEBUGINFO_PACKAGE ON)
set(CPACK_DEBIAN_BROKER_PACKAGE_RECOMMENDS "systemd")
set(debian ${CMAKE_CURRENT_SOURCE_DIR}/debian)
set(CPACK_DEBIAN_BROKER_PACKAGE_CONTROL_EXTRA ${debian}/conffiles ${debian}/postinst ${debian}/postrm ${debian}/prerm
                                              ${debian}/templates)
set(CPACK_DEBIAN_DEV_PACKAGE_NAME weir-dev)
set(CPACK_DEBIAN_DEV_PACKAGE_SECTION libdevel)
set(CPACK_DEBIAN_DEV_DESCRIPTION "C++ library for clients of the event broker weir
Headers and a static library with which programs publish to weir and read from
it, for CMake (weir::client) and pkg-config (weir-client).")
set(CPACK_DEBIAN_DEV_PACKAGE_DEPENDS "libboost-json${Boost_VERSION_MAJOR}.${Boost_VERSION_MINOR}-dev, libssl-dev")
include(CPack)

if(WEIR_BUILD_TESTS AND NOT WEIR_SANITIZE)
  add_subdirectory(${PROJECT_SOURCE_DIR}/tests/packaging ${PROJECT_BINARY_DIR}/tests/packaging)
endif()
