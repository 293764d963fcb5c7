add_library(engine_test_support STATIC reference.cc reference_txn.cc engine_support.cc)
keelson_own_code(engine_test_support)
keelson_busy_in_tests(engine_test_support)
target_link_libraries(engine_test_support PUBLIC backends_engine api_proto_all absl::btree)
keelson_test(engine_test EXCEPT *CompactionPause*
             DEPS engine_test_support backends_engine api_proto_all shim_os Threads::Threads)

# Pauses are told from the thread's CPU time, among which the kernel counts what it does for others
# meanwhile, so these run alone. A sanitizer's time says nothing of them.
if(NOT KEELSON_SANITIZE)
  add_test(NAME engine_pauses COMMAND engine_test --gtest_filter=*CompactionPause*)
  set_tests_properties(engine_pauses PROPERTIES RUN_SERIAL TRUE TIMEOUT 300)
endif()

add_executable(engine_bench engine_bench.cc)
keelson_own_code(engine_bench)
target_link_libraries(engine_bench PRIVATE engine_test_support)

# The engine is pure, with what it uses of backends: no clock, file, thread, socket or randomness
# among their undefined symbols.
find_program(KEELSON_NM nm REQUIRED)
if(NOT KEELSON_SANITIZE AND NOT KEELSON_COVERAGE)
  add_test(NAME backends_engine_purity
           COMMAND python3 ${CMAKE_CURRENT_SOURCE_DIR}/purity_test.py ${KEELSON_NM}
                   $<TARGET_FILE:backends_engine> ${CMAKE_CURRENT_SOURCE_DIR}/allowed_symbols.txt)
endif()
