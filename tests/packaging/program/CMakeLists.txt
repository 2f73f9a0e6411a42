# A project of somebody who uses weir's C++ library, outside of weir's folders.
cmake_minimum_required(VERSION 4.4)
project(program LANGUAGES CXX)
set(CMAKE_EXPORT_COMPILE_COMMANDS ON)

if(FETCH_WEIR)
  include(FetchContent)
  FetchContent_Declare(weir GIT_REPOSITORY ${FETCH_WEIR} GIT_TAG main)
  FetchContent_MakeAvailable(weir)
elseif(ADD_WEIR)
  add_subdirectory(${ADD_WEIR} weir)
else()
  find_package(weir 0.1 REQUIRED COMPONENTS client)
endif()

add_executable(program program.cpp)
target_compile_options(program PRIVATE -Wall -Wextra -Wpedantic -Wconversion -Werror)
target_link_libraries(program PRIVATE weir::client)
