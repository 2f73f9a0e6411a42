# Read by CPack, once for each kind of package. The version is that of the last build, which may be of a later commit than
# the configuration.
file(STRINGS ${CPACK_WEIR_VERSION_FILE} CPACK_PACKAGE_VERSION)
set(CPACK_PACKAGE_FILE_NAME weir-${CPACK_PACKAGE_VERSION}-linux-${CPACK_WEIR_PROCESSOR})
if(CPACK_GENERATOR STREQUAL DEB)
  # Settings are in /etc, outside the prefix.
  set(CPACK_SET_DESTDIR ON)
  set(CPACK_INSTALL_PREFIX /usr)
  # The binary is stripped later, once weir-dbgsym has its symbols.
  set(CPACK_STRIP_FILES OFF)
else()
  # The tarball: what `make install` installs, and then the component that replaces its binary (standalone.cmake).
  list(GET CPACK_INSTALL_CMAKE_PROJECTS 0 build)
  list(APPEND CPACK_INSTALL_CMAKE_PROJECTS ${build} weir standalone /)
endif()
