keelson_test(cli_undo_test DEPS cli_tools)
