keelson_module(shim_scheduler DEPS api_base api_model LIBS absl::flat_hash_map absl::node_hash_map)
keelson_hot_code(shim_scheduler)
