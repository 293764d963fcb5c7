keelson_module(shim_config DEPS api_base LIBS build_info PkgConfig::yaml_cpp PkgConfig::libpq)
keelson_cold_code(shim_config)
set_source_files_properties(extension_flags.cc PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)
