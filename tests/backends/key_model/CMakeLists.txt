keelson_test(backends_key_model_test TIMEOUT 1800
             DEPS engine_test_support backends_databases backends_sql support_sim_disk shim_os)
