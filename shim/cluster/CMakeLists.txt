keelson_module(shim_cluster
               DEPS api_base api_model api_proto backends backends_native backends_store raft_node raft_peer
                    shim_transport
               LIBS nlohmann_json::nlohmann_json)
keelson_cold_code(shim_cluster)
