keelson_module(backends_values DEPS api_base api_model backends backends_crypt
               LIBS absl::function_ref absl::strings)
