keelson_module(raft_peer DEPS api_base raft_core raft_node LIBS absl::time nlohmann_json::nlohmann_json)
