keelson_test(shim_watch_test DEPS shim_watch shim_os api_proto_all)
