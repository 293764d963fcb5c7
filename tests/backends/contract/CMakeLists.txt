keelson_test(
    backends_contract_test DEPS backends_store backends_databases backends_native backends_sql api_proto_all
    support_hostile_log support_sim_disk shim_os)
target_sources(backends_contract_test PRIVATE places.cc ${CMAKE_SOURCE_DIR}/tests/hostile/driven_log.cc
                                              ${CMAKE_SOURCE_DIR}/tests/hostile/journal.cc
                                              ${CMAKE_SOURCE_DIR}/tests/example_log/file_log.cc)
