keelson_test(
    backends_store_test TIMEOUT 1800
    DEPS backends_store backends_native shim_os api_proto_all support_hostile_log support_sim_disk)
