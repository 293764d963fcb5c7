# Runs a program under the restrictions of the systemd unit, for `./dev test SUITE --sandbox`.
add_executable(unit_sandbox EXCLUDE_FROM_ALL unit_sandbox.cc)
keelson_own_code(unit_sandbox)
target_link_libraries(unit_sandbox PRIVATE api seccomp)
