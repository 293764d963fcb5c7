keelson_module(backends_crypt FOLDERS config envelope keys kms kube
               DEPS api_base api_model api_kubernetes api_proto backends
               LIBS absl::strings OpenSSL::Crypto PkgConfig::sodium PkgConfig::yaml_cpp
                    nlohmann_json::nlohmann_json)
