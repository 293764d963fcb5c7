keelson_test(raft_node_test ONE_THREAD DEPS raft_with_bugs support_raft)
target_compile_definitions(raft_node_test PRIVATE KEELSON_CASES="${CMAKE_CURRENT_SOURCE_DIR}/cases")
