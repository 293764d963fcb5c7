# The wiring, but for main.cc. What a test exchanges it defines in a file of its own (tests/hostile):
# the library's definition is weak, since the linker may take that file for one of its templates.
file(GLOB sources CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/*.cc)
list(REMOVE_ITEM sources ${CMAKE_CURRENT_SOURCE_DIR}/main.cc)
add_library(shim_main STATIC ${sources})
keelson_own_code(shim_main)
keelson_cold_code(shim_main)
set_source_files_properties(extension.cc make_log.cc make_server.cc PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)
target_link_libraries(shim_main PUBLIC shim_concurrency shim_tracing shim_cli shim_discovery shim_cluster shim_gateway shim_http shim_rpc shim_watch shim_transport shim_config shim_os
                                       raft_peer backends_native backends_memory backends_sqlite backends_postgres
                                       backends_mysql backends_sql backends_migrate backends_migrate_live backends_backup backends_objects
                                       shim_console shim_diagnostics shim_quota
                                       backends_store backends_crypt nlohmann_json::nlohmann_json)

# keelson_server(NAME [file...]) is the server, with these files in the place of shim/main's.
function(keelson_server name)
  add_executable(${name} ${CMAKE_SOURCE_DIR}/shim/main/main.cc ${ARGN})
  keelson_own_code(${name})
  # The linker keeps the first copy of each template, so the optimised hot path precedes cold code.
  target_link_libraries(${name} PRIVATE backends_engine backends_store shim_transport shim_rpc shim_watch raft_node
                                        raft_core raft_peer raft_wal backends_native backends_sql shim_main)
  # Whole servers are not tested under sanitizers, for which the archive's own file is not left out.
  if(KEELSON_SANITIZE)
    set_target_properties(${name} PROPERTIES EXCLUDE_FROM_ALL ON)
  endif()
endfunction()

keelson_server(keelson)
set_target_properties(keelson PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR})
