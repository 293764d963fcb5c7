keelson_module(shim_cluster DEPS api_base api_model raft_peer LIBS nlohmann_json::nlohmann_json)
