keelson_test(http_test DEPS shim_services)
