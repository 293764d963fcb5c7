keelson_test(bbolt_test DEPS backends_storage)
