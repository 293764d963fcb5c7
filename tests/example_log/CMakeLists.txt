# The server with the example log of docs/experiments.md. For compat/conformance.
keelson_server(example_server ${CMAKE_CURRENT_SOURCE_DIR}/file_log.cc ${CMAKE_CURRENT_SOURCE_DIR}/make_log.cc)
