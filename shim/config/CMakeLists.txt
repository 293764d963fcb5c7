keelson_module(shim_config DEPS api_base LIBS build_info PkgConfig::yaml_cpp PkgConfig::libpq)
keelson_cold_code(shim_config)
