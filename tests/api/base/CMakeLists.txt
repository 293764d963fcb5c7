keelson_test(api_base_test DEPS api shim_os)
