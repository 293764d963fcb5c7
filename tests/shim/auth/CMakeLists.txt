keelson_test(shim_auth_test DEPS shim_auth shim_rpc shim_os backends_store)
