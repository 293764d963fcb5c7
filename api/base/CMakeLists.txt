keelson_module(api_base LIBS absl::any_invocable absl::flat_hash_map absl::status absl::statusor absl::strings)
keelson_hot_code(api_base)
