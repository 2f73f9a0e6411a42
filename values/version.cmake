# Writes the version of a build to OUT/version.cpp and, for CPack, to OUT/version.txt. Runs with every build, and leaves
# both files alone unless the version has changed.
#   cmake -DRELEASE=0.2.0 -DSOURCE=DIRECTORY -DOUT=DIRECTORY -P version.cmake
#
# The version is RELEASE+TIME.COUNT.gCOMMIT, which dpkg sorts in the order of the commits. TIME, the commit's in UTC, also
# rises in shallow clones and archives. COUNT, that of its ancestors, orders the commits that a rebase makes in one second.
# Sources that come neither from git nor from `git archive` have the version RELEASE, unless the environment
# variable WEIR_COMMIT holds what `git log -1 --format="%ct %H"` prints.
cmake_minimum_required(VERSION 4.4)

set(count 0)
file(STRINGS ${SOURCE}/values/archived_commit.txt commit LIMIT_COUNT 1)
if(NOT "$ENV{WEIR_COMMIT}" STREQUAL "")
  set(commit "$ENV{WEIR_COMMIT}")
endif()
find_program(git git)
# Without .git, git would describe a repository that the sources merely lie in.
if(git AND EXISTS ${SOURCE}/.git)
  execute_process(COMMAND ${git} -C ${SOURCE} log -1 --no-show-signature "--format=%ct %H"
                  OUTPUT_VARIABLE commit OUTPUT_STRIP_TRAILING_WHITESPACE ERROR_QUIET)
  execute_process(COMMAND ${git} -C ${SOURCE} rev-list --count HEAD
                  OUTPUT_VARIABLE count OUTPUT_STRIP_TRAILING_WHITESPACE ERROR_QUIET)
endif()

set(version ${RELEASE})
if(commit MATCHES "^([0-9]+) ([0-9a-f]+)$")
  string(SUBSTRING ${CMAKE_MATCH_2} 0 7 hash)
  set(ENV{SOURCE_DATE_EPOCH} ${CMAKE_MATCH_1})  # what string(TIMESTAMP) formats
  string(TIMESTAMP time "%Y%m%d%H%M%S" UTC)
  string(APPEND version "+${time}.${count}.g${hash}")
endif()

file(CONFIGURE OUTPUT ${OUT}/version.txt CONTENT "@version@\n" @ONLY)
file(CONFIGURE OUTPUT ${OUT}/version.cpp @ONLY CONTENT [[
#include "values/version.hpp"

std::string_view weir::values::version() {
  return "@version@";
}
]])
