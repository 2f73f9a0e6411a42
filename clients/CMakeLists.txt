find_package(Boost 1.81 CONFIG REQUIRED COMPONENTS json)
find_package(OpenSSL REQUIRED)

file(GLOB cpp_sources CONFIGURE_DEPENDS cpp/*.cpp)
add_library(weir_client STATIC ${cpp_sources})
weir_compile_in_groups(weir_client)
target_link_libraries(weir_client PUBLIC weir_options weir_values
                                  PRIVATE weir_client_codec weir_tls weir_asio Boost::json)

# weir::client, for programs of others (packaging/README.md): one library that holds all it needs of weir. It asks for no
# warnings and no headers of Boost. Those of weir come after the program's own, so that no name of theirs is hidden.
set(client_parts weir_client weir_values weir_tls weir_asio weir_client_codec weir_check)
# A shared library may contain it. The broker has these objects too, so calls among them are still inlined.
set_target_properties(${client_parts} PROPERTIES POSITION_INDEPENDENT_CODE ON)
set_property(TARGET ${client_parts} APPEND PROPERTY COMPILE_OPTIONS -fno-semantic-interposition)
set(client_objects ${client_parts})
list(TRANSFORM client_objects REPLACE "(.+)" "$<TARGET_OBJECTS:\\1>")
add_library(weir_client_archive STATIC ${client_objects})
add_dependencies(weir_client_archive ${client_parts})
add_library(weir::client ALIAS weir_client_archive)
set_target_properties(
  weir_client_archive
  PROPERTIES LINKER_LANGUAGE CXX
             EXPORT_NAME client
             OUTPUT_NAME weir_client
             ARCHIVE_OUTPUT_DIRECTORY ${CMAKE_CURRENT_BINARY_DIR}/archive)
if(PROJECT_IS_TOP_LEVEL AND CMAKE_STRIP)
  # As Debian wants it: four fifths of it are for debuggers.
  add_custom_command(TARGET weir_client_archive POST_BUILD VERBATIM
                     COMMAND ${CMAKE_STRIP} --strip-debug $<TARGET_FILE:weir_client_archive>)
endif()
target_compile_features(weir_client_archive INTERFACE cxx_std_23)
target_include_directories(weir_client_archive SYSTEM INTERFACE $<BUILD_INTERFACE:${PROJECT_SOURCE_DIR}/include>
                                                                $<BUILD_INTERFACE:${PROJECT_SOURCE_DIR}>)
target_link_libraries(weir_client_archive INTERFACE Boost::json OpenSSL::SSL OpenSSL::Crypto Threads::Threads)
if(NOT WEIR_BUILD_BROKER)
  return()
endif()

file(GLOB_RECURSE cli_sources CONFIGURE_DEPENDS cli/*.cpp)
add_library(weir_cli STATIC ${cli_sources})
weir_compile_in_groups(weir_cli)
# Not weir_client: precompiled headers fit no target with -fPIC.
weir_use_headers(boost weir_cli)
target_compile_options(weir_cli PRIVATE $<$<CONFIG:RelWithDebInfo>:-g0>)
# `weir completion` prints this script.
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS cli/completion.bash)
file(READ cli/completion.bash script)
file(CONFIGURE OUTPUT generated/clients/cli/completion_bash.inc CONTENT "R\"bash(@script@)bash\"\n" @ONLY)
target_include_directories(weir_cli PRIVATE ${CMAKE_CURRENT_BINARY_DIR}/generated)
target_link_libraries(weir_cli PUBLIC weir_options weir_client
                               PRIVATE weir_wire weir_tls weir_outgoing weir_version OpenSSL::Crypto)

add_subdirectory(dev)
