keelson_module(backends FOLDERS formats DEPS api_base api_model LIBS nlohmann_json::nlohmann_json)
