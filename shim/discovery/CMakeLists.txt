# libresolv is glibc's own.
keelson_module(shim_discovery DEPS api_base raft_peer backends_migrate_live shim_cluster LIBS resolv)
