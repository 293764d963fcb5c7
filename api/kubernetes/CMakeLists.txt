keelson_module(api_kubernetes DEPS api_base LIBS ZLIB::ZLIB)
keelson_hot_code(api_kubernetes)
