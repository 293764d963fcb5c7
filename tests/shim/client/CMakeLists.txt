keelson_test(shim_client_test DEPS shim_client shim_os)
