keelson_module(shim_watch DEPS api_base api_model LIBS absl::btree absl::strings)
keelson_hot_code(shim_watch)
