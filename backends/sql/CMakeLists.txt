keelson_module(backends_sql FOLDERS driver tables choice crypt log
               DEPS api_base api_model backends backends_crypt backends_engine backends_values
               LIBS absl::cleanup absl::function_ref absl::span nlohmann_json::nlohmann_json)
