keelson_module(shim_lab DEPS api_base api_proto api_model api_kubernetes shim_config shim_transport shim_rpc
               LIBS PkgConfig::yaml_cpp)
keelson_cold_code(shim_lab)
