keelson_test(raft_core_test ONE_THREAD TIMEOUT 3600 DEPS raft_with_bugs support_raft)
target_compile_definitions(raft_core_test PRIVATE KEELSON_CASES="${CMAKE_CURRENT_SOURCE_DIR}/cases")
