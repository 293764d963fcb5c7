keelson_test(cli_commands_test DEPS cli_commands)
target_compile_definitions(cli_commands_test PRIVATE KEELSON_FLAG_REFERENCE="${CMAKE_SOURCE_DIR}/docs/operating/flags.md")
