keelson_module(backends_native FOLDERS database entries repair replica replication space startup
               DEPS api_base api_model api_proto backends backends_bbolt backends_crypt
                    backends_values raft_core raft_node raft_wal
               LIBS absl::strings nlohmann_json::nlohmann_json)
keelson_busy_in_tests(backends_native)
