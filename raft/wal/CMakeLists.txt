keelson_module(raft_wal DEPS api_base raft_core)
keelson_hot_code(raft_wal)
