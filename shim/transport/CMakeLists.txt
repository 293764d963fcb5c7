keelson_module(shim_transport DEPS api_base LIBS PkgConfig::nghttp2 OpenSSL::SSL ZLIB::ZLIB resolv)
