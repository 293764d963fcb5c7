add_library(sql_choice_model STATIC model.cc world.cc)
keelson_own_code(sql_choice_model)
target_link_libraries(sql_choice_model PUBLIC backends_sql absl::flat_hash_set)
keelson_test(backends_sql_choice_test ONE_THREAD DEPS sql_choice_model)
