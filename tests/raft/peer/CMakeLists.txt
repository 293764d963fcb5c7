keelson_test(raft_peer_test DEPS raft_peer transport_testing)

# For compat/peers.
add_executable(raft_member raft_member.cc)
keelson_own_code(raft_member)
target_link_libraries(raft_member PRIVATE raft_peer shim_os shim_transport GTest::gtest)
