keelson_module(backends_undo FOLDERS plan past history live
               DEPS api_base api_proto api_model api_kubernetes api_kubernetes_objects backends backends_crypt backends_engine
                    backends_native backends_migrate backends_migrate_live backends_objects backends_backup
               LIBS absl::flat_hash_map absl::flat_hash_set absl::strings absl::time nlohmann_json::nlohmann_json)
keelson_cold_code(backends_undo)
