# A separate binary, because it links raft_core as the server does: without the injected bugs.
keelson_test(raft_shipped_test ONE_THREAD DEPS raft support_raft)
