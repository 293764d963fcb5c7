add_library(objects_contract OBJECT contract.cc)
keelson_own_code(objects_contract)
target_compile_options(objects_contract PRIVATE -O0)
target_link_libraries(objects_contract PUBLIC backends_backup shim_os GTest::gmock)

keelson_test(backends_objects_test DEPS objects_contract support_sim_disk)

# Needs an S3 server, which compat/s3 starts.
add_executable(objects_s3_client s3_client.cc)
keelson_own_code(objects_s3_client)
target_compile_options(objects_s3_client PRIVATE -O0)
target_link_libraries(objects_s3_client PRIVATE objects_contract GTest::gtest_main)
