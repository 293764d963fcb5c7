add_library(sim STATIC auth_checker.cc auth_client.cc auth_model.cc
            availability.cc call.cc directory_faults.cc disasters.cc faults.cc kv_client.cc lease_client.cc
            lease_forwarding.cc lease_rules.cc life.cc machine.cc maintenance_client.cc membership.cc network.cc raft_rules.cc truth.cc watch_client.cc
            world.cc)
keelson_own_code(sim)
keelson_busy_in_tests(sim)
target_link_libraries(sim PUBLIC backends_native backends_store shim_cluster shim_watch shim_os support_sim_disk api_proto_all)
keelson_test(sim_test ONE_THREAD TIMEOUT 14400 DEPS sim raft_with_bugs backends_native_with_bugs
             backends_store_with_bugs shim_watch_with_bugs)
