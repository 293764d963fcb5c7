keelson_test(api_model_test DEPS api_model api_proto_all)
