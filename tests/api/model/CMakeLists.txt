keelson_test(api_model_test DEPS api api_proto_all)
