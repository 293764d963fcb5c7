# Compiler flags of every target. Checks stay on in release builds.
if(NOT CMAKE_BUILD_TYPE)
  set(CMAKE_BUILD_TYPE Release)
endif()
set(CMAKE_CXX_FLAGS_RELEASE "-O2 -g1")
set(CMAKE_CXX_SCAN_FOR_MODULES OFF)

set(CMAKE_CXX_COMPILER_LAUNCHER ${CMAKE_SOURCE_DIR}/cmake/compile)
if(KEELSON_WERROR)
  list(APPEND CMAKE_CXX_COMPILER_LAUNCHER --strict)
endif()
# Unity files include by absolute path, which __FILE__ would put into the cached objects.
add_compile_options(-fmacro-prefix-map=${CMAKE_SOURCE_DIR}/=)
# The build ID covers the debug information, so a release would otherwise depend on the folder that it was built in.
# The compiler knows its working directory by the real path, without symbolic links.
file(REAL_PATH ${CMAKE_SOURCE_DIR} real_source_dir)
add_compile_options($<$<CONFIG:Release>:-fdebug-prefix-map=${CMAKE_SOURCE_DIR}/=>
                    $<$<CONFIG:Release>:-fdebug-prefix-map=${real_source_dir}/=>)
find_program(KEELSON_MOLD mold)
# mold does not work around erratum 843419 of the Cortex-A53, which makes loads use a wrong address.
if(KEELSON_MOLD AND NOT CMAKE_SYSTEM_PROCESSOR STREQUAL "aarch64")
  add_link_options(-fuse-ld=mold)
endif()

add_compile_options(-fno-omit-frame-pointer)
if(NOT CMAKE_SYSTEM_PROCESSOR STREQUAL "x86_64")
  add_compile_options(-fsigned-char)  # as on amd64, where the sanitizers and the fuzzers run
endif()

# Debian 13's hardening flags (dpkg-buildflags with hardening=+all), and bounds checks in the standard library.
# compat/packaging checks the package for them.
add_compile_definitions(_GLIBCXX_ASSERTIONS)
add_compile_options(-fPIE -Wformat -Werror=format-security)
add_link_options(-pie LINKER:-z,relro,-z,now,-z,noexecstack)
if(NOT KEELSON_SANITIZE)  # a sanitizer has its own checks, and misses accesses in the fortified functions
  add_compile_options(-fstack-protector-strong -fstack-clash-protection
                      "$<$<CONFIG:Release>:-U_FORTIFY_SOURCE;-D_FORTIFY_SOURCE=2>")
  if(CMAKE_SYSTEM_PROCESSOR STREQUAL "x86_64")
    add_compile_options(-fcf-protection)
  elseif(CMAKE_SYSTEM_PROCESSOR STREQUAL "aarch64")
    add_compile_options(-mbranch-protection=standard)
  endif()
endif()

if(KEELSON_SANITIZE STREQUAL "address")
  add_compile_options(-fsanitize=address,undefined -fno-sanitize-recover=all)
  add_link_options(-fsanitize=address,undefined)
  add_compile_definitions(KEELSON_ASAN)
  # Coverage steers the fuzzers. The asan preset has it too, so that ccache builds both presets as one.
  add_compile_options($<$<CXX_COMPILER_ID:Clang>:-fsanitize=fuzzer-no-link>)
elseif(KEELSON_SANITIZE STREQUAL "thread")
  add_compile_options(-fsanitize=thread)
  add_link_options(-fsanitize=thread)
  add_compile_definitions(KEELSON_TSAN)
endif()

if(KEELSON_COVERAGE)
  add_compile_options(-fprofile-instr-generate -fcoverage-mapping)
  add_link_options(-fprofile-instr-generate)
  if(NOT KEELSON_FUZZ)
    # Servers are killed, and run no exit handlers. So all processes of a program (%m) count in one mapped file (%c).
    # Its path is compiled in, because some tests start a program without environment variables.
    add_compile_options("SHELL:-mllvm -runtime-counter-relocation" -fprofile-update=atomic -O1
                        -fprofile-instr-generate=${CMAKE_BINARY_DIR}/profiles/%m%c.raw)
  endif()
endif()

# Own code only; generated code is compiled without these.
set(KEELSON_WARNINGS -Wall -Wextra -Wpedantic -Wshadow -Wnon-virtual-dtor -Woverloaded-virtual -Wimplicit-fallthrough)
if(KEELSON_UNITY AND CMAKE_CXX_COMPILER_ID STREQUAL "GNU")
  list(APPEND KEELSON_WARNINGS -Wno-subobject-linkage)  # GCC takes an included source for a header
endif()
if(CMAKE_CXX_COMPILER_ID STREQUAL "Clang")
  list(APPEND KEELSON_WARNINGS -Wno-deprecated-declarations)  # it reports libstdc++ 12's own std::stable_sort
endif()
