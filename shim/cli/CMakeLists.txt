keelson_module(shim_cli
               DEPS api_base api_grpc api_model api_kubernetes api_kubernetes_objects backends_crypt backends_migrate backends_migrate_live backends_backup
                    backends_objects backends_undo shim_client shim_config shim_console shim_diagnostics shim_os
               LIBS nlohmann_json::nlohmann_json)
keelson_cold_code(shim_cli)
