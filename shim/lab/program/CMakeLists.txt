# The server with injected faults. Only this program links shim_lab.
keelson_server(keelson-lab extension.cc)
target_link_libraries(keelson-lab PRIVATE shim_lab)
set_target_properties(keelson-lab PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR})
