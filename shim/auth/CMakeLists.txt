keelson_module(shim_auth DEPS api_base api_model api_proto
               LIBS absl::flat_hash_map absl::strings OpenSSL::Crypto PkgConfig::libxcrypt
                    nlohmann_json::nlohmann_json)
