keelson_module(raft_core DEPS api_base)
keelson_hot_code(raft_core)
