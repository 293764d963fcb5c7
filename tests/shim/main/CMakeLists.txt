keelson_test(keelson_binary_test DEPS api_proto_all shim_main cli_tools)
target_compile_definitions(keelson_binary_test PRIVATE KEELSON_BINARY="$<TARGET_FILE:keelson>")
add_dependencies(keelson_binary_test keelson)
