keelson_module(shim_http DEPS api_base api_model shim_transport LIBS nlohmann_json::nlohmann_json ZLIB::ZLIB)
keelson_cold_code(shim_http)
