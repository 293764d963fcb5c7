keelson_test(shim_rpc_test DEPS shim_services shim_os backends_store api_proto_all
             support_hostile_log)
