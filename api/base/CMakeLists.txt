# A library of its own, so that a new commit compiles one small file and links only what shows it.
set(build_info ${CMAKE_CURRENT_BINARY_DIR}/build_info.cc)
add_custom_target(write_build_info
  COMMAND ${CMAKE_COMMAND} -DSOURCE=${CMAKE_SOURCE_DIR} -DVERSION=${PROJECT_VERSION} -DOUTPUT=${build_info}
          -P ${CMAKE_SOURCE_DIR}/cmake/build_info.cmake
  BYPRODUCTS ${build_info} COMMENT "Checking the commit" VERBATIM)
add_library(build_info STATIC ${build_info})
target_include_directories(build_info PRIVATE ${CMAKE_SOURCE_DIR})
