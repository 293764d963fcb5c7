keelson_module(shim_gateway DEPS api_base api_model api_proto shim_http shim_transport
               LIBS absl::strings nlohmann_json::nlohmann_json ${KEELSON_WSLAY})
