keelson_module(shim_client
               DEPS api_base api_grpc api_model backends_crypt shim_os shim_transport)
keelson_cold_code(shim_client)
