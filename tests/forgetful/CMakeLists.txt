# The server as it is shipped, but it acknowledges what it has not synced yet. It loses data, to show
# that a suite notices: KEELSON_BIN=build/release/tests/forgetful/forgetful_server.
keelson_server(forgetful_server make_log.cc)
target_link_libraries(forgetful_server PRIVATE backends_native_with_bugs)
