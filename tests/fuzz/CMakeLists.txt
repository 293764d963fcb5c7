# One libFuzzer target per fuzz_*.cc: fuzz_NAME. All are built by fuzz_all. Needs clang (preset fuzz).
file(GLOB targets CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/fuzz_*.cc)
add_custom_target(fuzz_all)
# Only the parsers: the rest of their modules would add every backend to this build.
set(parsers backends/transfer/backup/format/documents.cc backends/transfer/backup/format/layout.cc backends/transfer/backup/format/segment.cc
            backends/transfer/backup/server/schedule.cc backends/sql/crypt/key_status.cc shim/console/host_check.cc
            shim/console/kube_protobuf.cc shim/console/value_text.cc
            shim/console/yaml_writer.cc
            shim/diagnostics/text.cc shim/tracing/trace_context.cc)
list(TRANSFORM parsers PREPEND ${CMAKE_SOURCE_DIR}/)
add_library(parsers STATIC ${parsers})
keelson_own_code(parsers)
target_link_libraries(parsers PUBLIC api_base api_kubernetes_objects absl::str_format absl::time nlohmann_json::nlohmann_json)
set(libraries parsers backends_bbolt backends_crypt backends_native backends_memory backends_objects backends_store
              shim_auth shim_transport shim_rpc shim_config shim_gateway shim_os raft_peer raft_wal api_proto_all)
foreach(source ${targets})
  get_filename_component(name ${source} NAME_WE)
  add_executable(${name} ${source})
  target_compile_options(${name} PRIVATE -fsanitize=fuzzer ${KEELSON_WARNINGS})
  target_link_options(${name} PRIVATE -fsanitize=fuzzer)
  target_include_directories(${name} PRIVATE ${CMAKE_SOURCE_DIR})
  target_link_libraries(${name} PRIVATE ${libraries})
  set_target_properties(${name} PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/fuzz)
  add_dependencies(fuzz_all ${name})
endforeach()
target_sources(fuzz_objects PRIVATE ${CMAKE_SOURCE_DIR}/tests/support/sim_disk.cc)
target_sources(fuzz_wal PRIVATE ${CMAKE_SOURCE_DIR}/tests/support/sim_disk.cc)

# Their first inputs. The preset that only measures coverage runs what the other one made.
if(NOT KEELSON_COVERAGE)
  file(GLOB seeds CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/seeds/*.cc)
  add_executable(make_seeds ${seeds})
  keelson_own_code(make_seeds)
  target_compile_definitions(make_seeds
                             PRIVATE KEELSON_SEED_FILES="${CMAKE_CURRENT_SOURCE_DIR}/seeds")
  target_link_libraries(make_seeds PRIVATE ${libraries} ZLIB::ZLIB PkgConfig::nghttp2)
  add_dependencies(fuzz_all make_seeds)
endif()
