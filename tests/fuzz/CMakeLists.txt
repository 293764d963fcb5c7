# One libFuzzer target per fuzz_*.cc: fuzz_NAME. All are built by fuzz_all. Needs clang (preset fuzz).
file(GLOB targets CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/fuzz_*.cc)
add_custom_target(fuzz_all)
# Only the parsers: the rest of their modules would add every backend to this build.
set(libraries shim_console api_proto_all)

foreach(source ${targets})
  get_filename_component(name ${source} NAME_WE)
  add_executable(${name} ${source})
  target_compile_options(${name} PRIVATE -fsanitize=fuzzer ${KEELSON_WARNINGS})
  target_link_options(${name} PRIVATE -fsanitize=fuzzer)
  target_include_directories(${name} PRIVATE ${CMAKE_SOURCE_DIR})
  target_link_libraries(${name} PRIVATE ${libraries})
  set_target_properties(${name} PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/fuzz)
  add_dependencies(fuzz_all ${name})
endforeach()
target_sources(fuzz_objects PRIVATE ${CMAKE_SOURCE_DIR}/tests/support/sim_disk.cc)
target_sources(fuzz_wal PRIVATE ${CMAKE_SOURCE_DIR}/tests/support/sim_disk.cc)

# Their first inputs. The preset that only measures coverage runs what the other one made.
if(NOT KEELSON_COVERAGE)
  file(GLOB seeds CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/seeds/*.cc)
  add_executable(make_seeds ${seeds})
  keelson_own_code(make_seeds)
  target_compile_definitions(make_seeds
                             PRIVATE KEELSON_SEED_FILES="${CMAKE_CURRENT_SOURCE_DIR}/seeds")
  target_link_libraries(make_seeds PRIVATE ${libraries} ZLIB::ZLIB PkgConfig::nghttp2)
  add_dependencies(fuzz_all make_seeds)
endif()
