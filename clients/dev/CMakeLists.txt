# `weir dev` and its playground: they start brokers as processes, and talk to them as clients.
file(GLOB_RECURSE sources CONFIGURE_DEPENDS *.cpp)
add_library(weir_dev STATIC ${sources})
weir_compile_in_groups(weir_dev)
weir_use_headers(boost weir_dev)
target_compile_options(weir_dev PRIVATE $<$<CONFIG:RelWithDebInfo>:-g0>)
target_link_libraries(weir_dev PUBLIC weir_cli PRIVATE weir_tls)
