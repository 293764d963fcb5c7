keelson_module(raft_node DEPS api_base raft_core)
keelson_hot_code(raft_node)
