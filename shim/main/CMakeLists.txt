# The wiring. What another program exchanges, it defines in a file of its own (tests/hostile): the definitions here are weak.
file(GLOB sources CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/*.cc)
list(REMOVE_ITEM sources ${CMAKE_CURRENT_SOURCE_DIR}/main.cc)
add_library(shim_main STATIC ${sources})
keelson_own_code(shim_main)
keelson_cold_code(shim_main)
target_link_libraries(shim_main PUBLIC shim_console)

add_library(server_main OBJECT main.cc)
keelson_own_code(server_main)
keelson_cold_code(server_main)
target_link_libraries(server_main PUBLIC shim_main cli_commands)

# keelson_server(NAME [file...]) is the server, with the definitions in these files in the place of shim/main's.
function(keelson_server name)
  add_executable(${name} ${ARGN})
  if(ARGN)
    keelson_own_code(${name})
  endif()
  # The linker keeps the first copy of each template, so the optimised hot path precedes cold code.
  target_link_libraries(${name} PRIVATE backends_engine backends_store shim_transport shim_services shim_watch raft
                                        raft_peer backends_native backends_sql server_main)
  # Whole servers are not tested under sanitizers, for which the archive's own file is not left out.
  if(KEELSON_SANITIZE)
    set_target_properties(${name} PROPERTIES EXCLUDE_FROM_ALL ON)
  endif()
endfunction()

keelson_server(keelson)
set_target_properties(keelson PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR})
