keelson_test(api_model_test ONE_THREAD DEPS api api_proto_all)
