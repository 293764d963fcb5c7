keelson_module(shim_transport FOLDERS client grpc http http1 http2 io tls
               DEPS api_base LIBS absl::strings OpenSSL::SSL ZLIB::ZLIB resolv)
keelson_hot_code(shim_transport)
