keelson_module(api_model DEPS api_base protobuf::libprotobuf)
keelson_hot_code(api_model)
