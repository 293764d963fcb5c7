keelson_module(shim_scheduler DEPS api_base api_model api_kubernetes LIBS absl::flat_hash_map absl::node_hash_map)
keelson_hot_code(shim_scheduler)
