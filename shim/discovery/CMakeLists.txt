# libresolv is glibc's own.
keelson_module(shim_discovery
               DEPS api_base api_model api_proto raft_peer shim_client shim_config
               LIBS resolv)
keelson_cold_code(shim_discovery)
