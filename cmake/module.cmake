# Functions that declare the project's libraries and test binaries.

# keelson_own_code(TARGET) turns on the warnings and, with KEELSON_UNITY, compiles the target's sources as one
# translation unit. File-local names must therefore be unique within a namespace.
function(keelson_own_code target)
  target_compile_options(${target} PRIVATE ${KEELSON_WARNINGS})
  target_include_directories(${target} PUBLIC ${CMAKE_SOURCE_DIR})
  set_target_properties(${target} PROPERTIES UNITY_BUILD ${KEELSON_UNITY} UNITY_BUILD_MODE GROUP)
  get_target_property(sources ${target} SOURCES)
  set_source_files_properties(${sources} PROPERTIES UNITY_GROUP all)
endfunction()

# keelson_hot_code(TARGET) is for code that runs for every request. GCC limits how much inlining may
# grow a large translation unit, which in a unity build cost 5 % more CPU per write.
function(keelson_hot_code target)
  target_compile_options(${target} PRIVATE $<$<CXX_COMPILER_ID:GNU>:--param=inline-unit-growth=300>)
  keelson_busy_in_tests(${target})
endfunction()

# keelson_busy_in_tests(TARGET) is for code in which the tests spend their time. With a sanitizer, only such
# code is optimised: for the rest, that takes longer than running it.
function(keelson_busy_in_tests target)
  if(KEELSON_SANITIZE)
    target_compile_options(${target} PRIVATE -O1)
  endif()
endfunction()

# keelson_cold_code(TARGET) is for code off the hot path, which compiles faster at -O1.
function(keelson_cold_code target)
  target_compile_options(${target} PRIVATE $<$<CONFIG:Release>:-O1>)
endfunction()

# keelson_library(NAME [HOT | COLD | BUSY_IN_TESTS] [FOLDERS folder...] [TREES folder...] [LIBS target...])
#   Declares a static library of the *.cc files in FOLDERS, and of those in and below TREES. The options are the
#   three functions above.
function(keelson_library name)
  cmake_parse_arguments(arg "HOT;COLD;BUSY_IN_TESTS" "" "FOLDERS;TREES;LIBS" ${ARGN})
  set(sources)
  foreach(folder ${arg_FOLDERS})
    file(GLOB found CONFIGURE_DEPENDS ${folder}/*.cc)
    list(APPEND sources ${found})
  endforeach()
  foreach(tree ${arg_TREES})
    file(GLOB_RECURSE found CONFIGURE_DEPENDS ${tree}/*.cc)
    list(APPEND sources ${found})
  endforeach()
  add_library(${name} STATIC ${sources})
  keelson_own_code(${name})
  target_link_libraries(${name} PUBLIC ${arg_LIBS})
  if(arg_HOT)
    keelson_hot_code(${name})
  elseif(arg_COLD)
    keelson_cold_code(${name})
  elseif(arg_BUSY_IN_TESTS)
    keelson_busy_in_tests(${name})
  endif()
endfunction()

# keelson_with_bugs(NAME LIBRARY [source...]) declares the library, or these of its units' sources, with the bugs of
# api/base/injected_bug.h compiled in. The linker prefers those objects. Under a sanitizer, the tests that switch a bug
# on do not run, so NAME is the library itself.
function(keelson_with_bugs name library)
  if(KEELSON_SANITIZE)
    add_library(${name} ALIAS ${library})
    return()
  endif()
  set(sources ${ARGN})
  if(NOT sources)
    get_target_property(sources ${library} SOURCES)
  endif()
  add_library(${name} OBJECT ${sources})
  keelson_own_code(${name})
  keelson_cold_code(${name})
  target_compile_definitions(${name} PRIVATE KEELSON_INJECT_BUGS)
  target_link_libraries(${name} PUBLIC ${library})
endfunction()

# keelson_test(NAME [ONE_THREAD] [TIMEOUT seconds] [EXCEPT pattern...] [DEPS target...])
#   Declares the *_test.cc files of the calling folder as one GoogleTest binary, which the target all_tests
#   builds. ctest runs it under NAME, without the cases that match EXCEPT. Under TSan, neither happens with ONE_THREAD.
function(keelson_test name)
  cmake_parse_arguments(arg "ONE_THREAD" "TIMEOUT" "EXCEPT;DEPS" ${ARGN})
  file(GLOB sources CONFIGURE_DEPENDS *_test.cc)
  add_executable(${name} ${sources})
  keelson_own_code(${name})
  # Optimising GoogleTest's macros takes longer than running them. The code under test is optimised.
  target_compile_options(${name} PRIVATE -O0)
  target_link_libraries(${name} PRIVATE ${arg_DEPS} GTest::gmock GTest::gtest_main)
  if(arg_ONE_THREAD AND KEELSON_SANITIZE STREQUAL "thread")
    return()
  endif()
  add_test(NAME ${name} COMMAND ${name})
  add_dependencies(all_tests ${name})
  if(NOT arg_TIMEOUT)
    set(arg_TIMEOUT 900)
  endif()
  if(CMAKE_CROSSCOMPILING)  # the tests run in an emulator
    math(EXPR arg_TIMEOUT "4 * ${arg_TIMEOUT}")
  endif()
  if(KEELSON_SANITIZE)  # these test the tests' checkers, on code that is wrong on purpose
    list(APPEND arg_EXCEPT *InjectedBugTest* *TheChecker* *IsCaught *AreCaught)
  endif()
  list(JOIN arg_EXCEPT : except)
  set_tests_properties(${name} PROPERTIES TIMEOUT ${arg_TIMEOUT}
                                          ENVIRONMENT_MODIFICATION GTEST_FILTER=string_append:-${except})
endfunction()
