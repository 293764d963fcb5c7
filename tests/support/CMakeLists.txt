# One static library per piece; append only.
add_library(support_hostile_log STATIC hostile_log.cc)
keelson_own_code(support_hostile_log)
target_link_libraries(support_hostile_log PUBLIC backends backends_engine)

add_library(support_grpc_mount STATIC grpc_mount.cc)
keelson_own_code(support_grpc_mount)
target_link_libraries(support_grpc_mount PUBLIC shim_transport grpcpp)

add_library(support_sim_disk STATIC sim_disk.cc)
keelson_own_code(support_sim_disk)
keelson_busy_in_tests(support_sim_disk)
target_link_libraries(support_sim_disk PUBLIC api_base)

add_library(support_raft STATIC raft_cluster.cc raft_disk.cc raft_member.cc raft_script.cc raft_text.cc
            raft_witness.cc)
keelson_own_code(support_raft)
keelson_busy_in_tests(support_raft)
target_link_libraries(support_raft PUBLIC raft_core)

# The modules that have injected bugs (api/base/injected_bug.h), with the bugs compiled in. The linker
# prefers these objects to those in the modules' libraries.
foreach(module raft_core raft_node backends_native backends_store shim_watch)
  get_target_property(sources ${module} SOURCES)
  add_library(${module}_with_bugs OBJECT ${sources})
  keelson_own_code(${module}_with_bugs)
  keelson_busy_in_tests(${module}_with_bugs)
  target_compile_definitions(${module}_with_bugs PRIVATE KEELSON_INJECT_BUGS)
  target_link_libraries(${module}_with_bugs PUBLIC ${module})
endforeach()
