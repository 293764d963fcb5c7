# The product's libraries, each after those that it uses. A library is one translation unit, except in the preset debug.
#
# Every unit pays for the standard and third-party headers, and for the templates that it instantiates. So small
# modules share a library, of up to 9,000 lines. A larger one needs over 2 GB to compile, and leaves other cores idle.
# What a module may include is not decided here, but by the layer table in docs/ARCHITECTURE.md.

set(json nlohmann_json::nlohmann_json)

keelson_library(api HOT FOLDERS api/base api/model api/kubernetes
                LIBS absl::any_invocable absl::cleanup absl::cord absl::btree absl::flat_hash_map absl::flat_hash_set
                     absl::function_ref absl::hash absl::inlined_vector absl::node_hash_map absl::span absl::status
                     absl::statusor absl::str_format absl::strings absl::time protobuf::libprotobuf ZLIB::ZLIB)

keelson_library(raft HOT TREES raft/core raft/node raft/wal LIBS api)
keelson_library(raft_peer TREES raft/peer LIBS raft ${json})

# Pure: tests/backends/state/engine checks its symbols.
keelson_library(backends_engine HOT TREES backends/contract backends/state/engine
                LIBS api api_proto PkgConfig::sodium ${json})
keelson_library(backends_store HOT TREES backends/memory backends/state/store LIBS backends_engine)
keelson_library(backends_storage BUSY_IN_TESTS TREES backends/storage
                LIBS backends_engine OpenSSL::Crypto PkgConfig::yaml_cpp)
keelson_library(backends_native BUSY_IN_TESTS TREES backends/native LIBS backends_storage raft)
keelson_library(backends_sql TREES backends/sql LIBS backends_storage)
keelson_library(backends_databases TREES backends/mysql backends/postgres backends/sqlite backends/places
                LIBS backends_sql PkgConfig::libmariadb PkgConfig::libpq PkgConfig::sqlite3)
keelson_library(backends_backup TREES backends/transfer/objects backends/transfer/backup
                LIBS backends_native EXPAT::EXPAT PkgConfig::libcurl)
# The simulation replaces this unit by one with injected bugs.
file(GLOB keelson_election_sources CONFIGURE_DEPENDS backends/transfer/backup/election/*.cc)
set_source_files_properties(${keelson_election_sources} PROPERTIES UNITY_GROUP election)

keelson_library(shim_os TREES shim/os LIBS api Threads::Threads OpenSSL::Crypto absl::symbolize)
# Sanitizers and libFuzzer need their own allocator.
if(NOT KEELSON_SANITIZE AND NOT KEELSON_FUZZ)
  pkg_check_modules(jemalloc REQUIRED IMPORTED_TARGET GLOBAL jemalloc>=5.3)
  target_link_libraries(shim_os PRIVATE PkgConfig::jemalloc)
  target_compile_definitions(shim_os PRIVATE KEELSON_JEMALLOC)
endif()
keelson_library(shim_config COLD TREES shim/config LIBS api build_info PkgConfig::libpq PkgConfig::yaml_cpp ${json})
keelson_library(shim_transport HOT TREES shim/transport LIBS api OpenSSL::SSL resolv)
keelson_library(shim_watch HOT TREES shim/watch LIBS api)
keelson_library(shim_services HOT TREES shim/auth shim/scheduler shim/rpc shim/concurrency shim/http shim/gateway
                LIBS api_proto shim_transport shim_watch PkgConfig::libxcrypt ${KEELSON_WSLAY} ${json})
keelson_library(shim_cluster COLD TREES shim/client shim/cluster shim/discovery shim/tracing
                LIBS api_grpc backends_native backends_store raft_peer shim_config shim_os shim_services)
keelson_library(shim_diagnostics HOT TREES shim/diagnostics shim/quota LIBS backends_databases shim_cluster)
keelson_library(shim_console COLD TREES api/kubernetes/objects backends/transfer/history shim/console
                LIBS backends_backup shim_console_assets shim_diagnostics PkgConfig::yaml_cpp)
keelson_library(shim_lab COLD FOLDERS shim/lab LIBS shim_config shim_services)

keelson_library(cli_tools COLD TREES cli/migrate cli/restore cli/undo LIBS shim_console PkgConfig::libpqxx)
keelson_library(cli_commands COLD TREES cli/commands LIBS cli_tools)
