keelson_test(shim_lab_test DEPS shim_lab)
