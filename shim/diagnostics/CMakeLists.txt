keelson_module(shim_diagnostics FOLDERS doctor
               DEPS api_base api_model api_kubernetes api_proto backends backends_crypt backends_mysql backends_postgres raft_peer
                    shim_cluster shim_rpc shim_transport
               LIBS build_info absl::hash absl::str_format absl::time nlohmann_json::nlohmann_json OpenSSL::Crypto)
