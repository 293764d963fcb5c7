file(GLOB election_sources CONFIGURE_DEPENDS ${CMAKE_SOURCE_DIR}/backends/transfer/backup/election/*.cc)
add_library(backup_election_with_bugs OBJECT ${election_sources})
keelson_own_code(backup_election_with_bugs)
target_compile_definitions(backup_election_with_bugs PRIVATE KEELSON_INJECT_BUGS)
target_link_libraries(backup_election_with_bugs PUBLIC backends_backup)

keelson_test(backup_sim_test TIMEOUT 14400 DEPS backup_election_with_bugs shim_os)
target_sources(backup_sim_test PRIVATE destination.cc process.cc world.cc)
keelson_own_code(backup_sim_test)
set_tests_properties(backup_sim_test PROPERTIES LABELS tests/sim)  # part of the suite sim
