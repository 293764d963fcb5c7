keelson_module(shim_os DEPS api_base LIBS Threads::Threads OpenSSL::Crypto absl::symbolize)

# Sanitizers and libFuzzer need their own allocator.
if(NOT KEELSON_SANITIZE AND NOT KEELSON_FUZZ)
  pkg_check_modules(jemalloc REQUIRED IMPORTED_TARGET GLOBAL jemalloc>=5.3)
  target_link_libraries(shim_os PRIVATE PkgConfig::jemalloc)
  target_compile_definitions(shim_os PRIVATE KEELSON_JEMALLOC)
endif()
