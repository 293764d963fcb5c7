keelson_module(shim_rpc DEPS api_base api_model api_proto shim_auth shim_scheduler shim_watch shim_transport)
keelson_hot_code(shim_rpc)
