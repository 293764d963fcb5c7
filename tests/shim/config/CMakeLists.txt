keelson_test(shim_config_test ONE_THREAD DEPS shim_config)
target_compile_definitions(shim_config_test PRIVATE
                           KEELSON_ETCD_FLAGS="${CMAKE_CURRENT_SOURCE_DIR}/etcd_flags.tsv")
