keelson_module(shim_cli DEPS api_base backends_crypt backends_migrate shim_client shim_config shim_os
               LIBS nlohmann_json::nlohmann_json)
