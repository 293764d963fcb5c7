keelson_test(api_base_test DEPS api_base shim_os)
