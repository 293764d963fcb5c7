keelson_module(api_model DEPS api_base)
keelson_hot_code(api_model)
