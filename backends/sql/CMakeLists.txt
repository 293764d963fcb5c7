keelson_module(backends_sql DEPS api_base api_model backends backends_crypt backends_engine backends_values
               LIBS absl::cleanup absl::function_ref nlohmann_json::nlohmann_json)
