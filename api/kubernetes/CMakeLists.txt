keelson_module(api_kubernetes DEPS api_base)
keelson_hot_code(api_kubernetes)
