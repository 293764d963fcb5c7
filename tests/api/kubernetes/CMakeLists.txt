keelson_test(api_kubernetes_test DEPS api)
