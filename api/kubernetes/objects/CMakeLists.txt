keelson_module(api_kubernetes_objects DEPS api_base api_kubernetes
               LIBS absl::hash absl::strings absl::time nlohmann_json::nlohmann_json)
keelson_cold_code(api_kubernetes_objects)
