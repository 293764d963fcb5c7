keelson_test(shim_cli_test DEPS shim_cli)
target_compile_definitions(shim_cli_test PRIVATE KEELSON_FLAG_REFERENCE="${CMAKE_SOURCE_DIR}/docs/operating/flags.md")
