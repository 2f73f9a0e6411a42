# flatc writes the headers at build time; nothing generated is kept.
set(generated ${CMAKE_CURRENT_BINARY_DIR}/generated)
set(headers "")
foreach(schema raft entry client state)
  add_custom_command(
    OUTPUT ${generated}/wire/${schema}_generated.h
    COMMAND flatc --cpp --scoped-enums --cpp-std c++17 -o ${generated}/wire ${CMAKE_CURRENT_SOURCE_DIR}/${schema}.fbs
    DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/${schema}.fbs
    VERBATIM)
  list(APPEND headers ${generated}/wire/${schema}_generated.h)
endforeach()
add_custom_target(weir_wire_schemas DEPENDS ${headers})

# The codec of the binary messages of clients, which clients/cpp/batch_publisher.cpp shares with the broker, and what it
# needs: a program that links the client library gets nothing else of this folder.
set(client_sources client_codec.cpp client_message.cpp dictionary.cpp flat.cpp framed_bodies.cpp publish_builder.cpp
                   publish_rules.cpp publish_view.cpp publish_writer.cpp)
add_library(weir_client_codec STATIC ${client_sources})
weir_compile_in_groups(weir_client_codec)
add_dependencies(weir_client_codec weir_wire_schemas)
target_include_directories(weir_client_codec SYSTEM PRIVATE ${generated})
target_link_libraries(weir_client_codec PUBLIC weir_options weir_check)
if(NOT WEIR_BUILD_BROKER)
  return()
endif()

file(GLOB sources RELATIVE ${CMAKE_CURRENT_SOURCE_DIR} CONFIGURE_DEPENDS *.cpp)
list(REMOVE_ITEM sources ${client_sources})
add_library(weir_wire STATIC ${sources})
weir_compile_in_groups(weir_wire)
add_dependencies(weir_wire weir_wire_schemas)
# The core reads and writes the rows of state.fbs itself.
target_include_directories(weir_wire SYSTEM PUBLIC ${generated})
target_link_libraries(weir_wire PUBLIC weir_raft weir_client_codec weir_checksum PRIVATE ${WEIR_ZSTD})
weir_use_headers(standard weir_wire)
