keelson_test(shim_rpc_test DEPS shim_rpc shim_os backends_store backends_memory api_proto_all
             support_hostile_log)
