keelson_test(api_kubernetes_test ONE_THREAD DEPS api)
