keelson_module(shim_config DEPS api_base LIBS PkgConfig::yaml_cpp PkgConfig::libpq)
target_compile_definitions(shim_config PRIVATE KEELSON_VERSION="${PROJECT_VERSION}")
keelson_cold_code(shim_config)
