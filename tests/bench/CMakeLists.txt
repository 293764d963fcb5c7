add_executable(transport_bench transport_bench.cc transport_load.cc)
keelson_own_code(transport_bench)
target_link_libraries(transport_bench PRIVATE shim_transport shim_os support_grpc_mount PkgConfig::nghttp2)

add_executable(watch_bench watch_bench.cc)
keelson_own_code(watch_bench)
target_link_libraries(watch_bench PRIVATE shim_watch shim_os api_proto_all GTest::gtest)

add_executable(raft_bench raft_bench.cc)
keelson_own_code(raft_bench)
target_link_libraries(raft_bench PRIVATE raft)
