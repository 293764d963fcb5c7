keelson_module(shim_tracing DEPS api_base api_grpc api_model shim_client shim_rpc shim_transport LIBS absl::time)
keelson_cold_code(shim_tracing)
