keelson_test(shim_quota_test DEPS shim_quota)
