keelson_module(backends_engine DEPS api_base api_model api_proto backends
               LIBS absl::btree absl::flat_hash_set absl::inlined_vector absl::strings
                    PkgConfig::sodium)
keelson_hot_code(backends_engine)
