keelson_test(raft_wal_test ONE_THREAD DEPS raft support_sim_disk)
