keelson_module(shim_quota DEPS api_base api_model api_kubernetes backends shim_config
               LIBS absl::flat_hash_map PkgConfig::yaml_cpp)
keelson_hot_code(shim_quota)
