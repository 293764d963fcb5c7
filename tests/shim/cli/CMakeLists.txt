keelson_test(shim_cli_test DEPS shim_cli)
