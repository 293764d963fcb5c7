keelson_with_bugs(backup_election_with_bugs backends_backup ${keelson_election_sources})
keelson_test(backup_sim_test TIMEOUT 14400 DEPS backup_election_with_bugs shim_os)
target_sources(backup_sim_test PRIVATE destination.cc process.cc world.cc)
keelson_own_code(backup_sim_test)
set_tests_properties(backup_sim_test PROPERTIES LABELS tests/sim)  # part of the suite sim
