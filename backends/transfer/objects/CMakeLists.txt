find_package(EXPAT REQUIRED)
keelson_module(backends_objects DEPS api_base
               LIBS PkgConfig::libcurl OpenSSL::Crypto EXPAT::EXPAT absl::function_ref absl::time
                    nlohmann_json::nlohmann_json)
keelson_cold_code(backends_objects)
