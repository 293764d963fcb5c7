keelson_module(shim_quota DEPS api_base api_model backends shim_config shim_diagnostics
               LIBS absl::flat_hash_map PkgConfig::yaml_cpp)
keelson_hot_code(shim_quota)
