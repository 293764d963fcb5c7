keelson_module(backends_backup FOLDERS format election server restore
               DEPS api_base api_model backends backends_crypt backends_engine backends_native backends_migrate backends_objects
               LIBS absl::flat_hash_map absl::flat_hash_set absl::str_format absl::strings absl::time
                    nlohmann_json::nlohmann_json)
