# The tarball's binary, component standalone: the objects of `weir`, linked once more so that they need only glibc. The
# Debian package and the image keep the system's libraries, which get security updates without a new weir.

# Debian's -dev packages and their static archives. One that needs another comes before it.
set(static_packages libjemalloc-dev liblmdb-dev liblz4-dev libpugixml-dev libssl-dev libsnappy-dev libzstd-dev
                    zlib1g-dev)
set(static_archives libjemalloc_pic.a liblmdb.a liblz4.a libpugixml.a libssl.a libcrypto.a libsnappy.a libutf8proc.a
                    libzstd.a libz.a)
# What every binary of weir contains.
set(compiled_in_packages libboost${Boost_VERSION_MAJOR}.${Boost_VERSION_MINOR}-dev libcli11-dev libflatbuffers-dev
                         libfmt-dev libspdlog-dev libstdc++6 libtomlplusplus-dev libutf8proc-dev libxxhash-dev)

# Adds weir's own libraries that `target` links, directly or not, to the list `own_libraries`.
function(find_own_libraries target)
  get_target_property(libraries ${target} LINK_LIBRARIES)
  list(FILTER libraries INCLUDE REGEX "^weir_")
  list(REMOVE_ITEM libraries weir_options)
  foreach(library IN LISTS libraries)
    if(NOT library IN_LIST own_libraries)
      list(APPEND own_libraries ${library})
      find_own_libraries(${library})
    endif()
  endforeach()
  set(own_libraries ${own_libraries} PARENT_SCOPE)
endfunction()

# Installs the licences of Debian packages. Other systems keep them elsewhere, and make no packages.
# Further arguments are those of install().
function(install_licences packages)
  foreach(package IN LISTS packages)
    string(REGEX REPLACE "-dev$" "" name ${package})
    file(REAL_PATH /usr/share/doc/${package}/copyright licence)
    install(FILES ${licence} DESTINATION share/doc/weir/licences RENAME ${name} OPTIONAL ${ARGN})
  endforeach()
endfunction()

install_licences("${compiled_in_packages}" COMPONENT broker)
if(WEIR_SANITIZE)
  return()
endif()

find_package(Boost 1.81 CONFIG REQUIRED COMPONENTS json url)
set(own_libraries "")
find_own_libraries(weir)
# As files: the targets would bring their shared libraries along.
list(TRANSFORM own_libraries REPLACE "(.+)" "$<TARGET_FILE:\\1>" OUTPUT_VARIABLE own_archives)
list(TRANSFORM static_archives PREPEND -l:)
get_target_property(first_objects weir SOURCES)
add_executable(weir_standalone ${first_objects})
add_dependencies(weir_standalone weir)
set_target_properties(weir_standalone PROPERTIES LINKER_LANGUAGE CXX)
target_link_libraries(weir_standalone PRIVATE -Wl,--start-group ${own_archives} -Wl,--end-group Boost::json Boost::url
                                              ${static_archives} Threads::Threads)
target_link_options(weir_standalone PRIVATE -static-libstdc++ -static-libgcc)

# CMake would keep the other binary if both were linked in the same second.
set(installed_binary "\$ENV{DESTDIR}\${CMAKE_INSTALL_PREFIX}/${CMAKE_INSTALL_BINDIR}/weir")
install(CODE "file(REMOVE \"${installed_binary}\")" COMPONENT standalone EXCLUDE_FROM_ALL)
install(PROGRAMS $<TARGET_FILE:weir_standalone> DESTINATION ${CMAKE_INSTALL_BINDIR} RENAME weir COMPONENT standalone
        EXCLUDE_FROM_ALL)
install(CODE "execute_process(COMMAND ${CMAKE_STRIP} \"${installed_binary}\" COMMAND_ERROR_IS_FATAL ANY)"
        COMPONENT standalone EXCLUDE_FROM_ALL)
install_licences("${static_packages}" COMPONENT standalone EXCLUDE_FROM_ALL)
# Debian's files refer to these texts.
install(DIRECTORY /usr/share/common-licenses DESTINATION share/doc/weir/licences COMPONENT standalone EXCLUDE_FROM_ALL)
