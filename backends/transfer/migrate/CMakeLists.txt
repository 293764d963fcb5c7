keelson_module(backends_migrate FOLDERS kine
               DEPS api_base api_model backends backends_engine backends_crypt backends_native backends_sql
                    backends_sqlite backends_mysql backends_postgres backends_values backends_migrate_live
               LIBS absl::flat_hash_map absl::function_ref PkgConfig::libpqxx)
