# Run by `cmake --install`, with `source` as a folder: the units of systemd. In /usr and /usr/local they work as they are.
# Below any other prefix they are to be copied from there, as from the tarball.
if(CMAKE_INSTALL_PREFIX MATCHES "^/usr(/local)?/?$")
  string(REGEX REPLACE "/$" "" prefix "${CMAKE_INSTALL_PREFIX}")
else()
  set(prefix /usr/local)
endif()

set(folder ${CMAKE_INSTALL_PREFIX}/lib/systemd/system)
foreach(name weir.service weir-push@.service)
  file(READ ${source}/${name} unit)
  string(REPLACE "/usr/bin/weir" "${prefix}/bin/weir" unit "${unit}")
  message(STATUS "Installing: $ENV{DESTDIR}${folder}/${name}")
  file(WRITE $ENV{DESTDIR}${folder}/${name} "${unit}")
  file(CHMOD $ENV{DESTDIR}${folder}/${name} PERMISSIONS OWNER_READ OWNER_WRITE GROUP_READ WORLD_READ)
endforeach()

if(prefix STREQUAL /usr)
  file(INSTALL ${source}/needrestart.conf DESTINATION /etc/needrestart/conf.d RENAME weir.conf)
endif()
