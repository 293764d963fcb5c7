# One static library per piece; append only.
add_library(support_hostile_log STATIC hostile_log.cc)
keelson_own_code(support_hostile_log)
target_link_libraries(support_hostile_log PUBLIC backends_engine)

add_library(support_grpc_mount STATIC grpc_mount.cc)
keelson_own_code(support_grpc_mount)
target_link_libraries(support_grpc_mount PUBLIC shim_transport grpcpp)

add_library(support_sim_disk STATIC sim_disk.cc)
keelson_own_code(support_sim_disk)
keelson_busy_in_tests(support_sim_disk)
target_link_libraries(support_sim_disk PUBLIC api)

add_library(support_raft STATIC raft_cluster.cc raft_disk.cc raft_member.cc raft_script.cc raft_text.cc
            raft_witness.cc)
keelson_own_code(support_raft)
keelson_busy_in_tests(support_raft)
target_link_libraries(support_raft PUBLIC raft)

foreach(library raft backends_native backends_store shim_watch)
  keelson_with_bugs(${library}_with_bugs ${library})
endforeach()
