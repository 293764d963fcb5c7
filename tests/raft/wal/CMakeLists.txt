keelson_test(raft_wal_test DEPS raft support_sim_disk)
