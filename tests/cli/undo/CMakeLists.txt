keelson_test(cli_undo_test ONE_THREAD DEPS cli_tools)
