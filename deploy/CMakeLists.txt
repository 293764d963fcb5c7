# What an installed Keelson consists of: `cmake --install` puts it under any prefix, CPack makes a Debian
# package of it (`./dev package`). The tests are not needed for either.
set(KEELSON_PACKAGE_RELEASE 1 CACHE STRING "Debian revision of the package")
set(KEELSON_PACKAGE_CONTACT "Keelson maintainers <maintainers@keelson.invalid>" CACHE STRING
    "Maintainer of the package")

# The man page, the completions and the flag reference are generated from the flag and command tables.
set(texts ${CMAKE_CURRENT_BINARY_DIR}/texts)
string(TIMESTAMP date "%Y-%m-%d" UTC)  # or SOURCE_DATE_EPOCH
string(TIMESTAMP moment "%a, %d %b %Y 00:00:00 +0000" UTC)
file(MAKE_DIRECTORY ${texts})
add_executable(write_manual ${CMAKE_SOURCE_DIR}/cli/manual/write_manual.cc)
keelson_own_code(write_manual)
target_link_libraries(write_manual PRIVATE cli_commands)
set(manual ${texts}/keelson.1 ${texts}/keelson ${texts}/_keelson ${texts}/keelson.fish ${texts}/flags.md)
set(packed ${texts}/keelson.1.gz ${texts}/changelog.gz ${texts}/changelog.Debian.gz)
configure_file(debian/changelog.in ${texts}/changelog.Debian @ONLY)
add_custom_command(
  OUTPUT ${manual} ${packed}
  COMMAND write_manual ${texts} ${PROJECT_VERSION} ${date}
  COMMAND ${CMAKE_COMMAND} -E copy ${CMAKE_SOURCE_DIR}/CHANGELOG.md ${texts}/changelog
  COMMAND gzip -9nkf keelson.1 changelog changelog.Debian
  WORKING_DIRECTORY ${texts}
  DEPENDS write_manual ${CMAKE_SOURCE_DIR}/CHANGELOG.md ${texts}/changelog.Debian VERBATIM)
add_custom_target(manual ALL DEPENDS ${manual} ${packed})
# Updates the committed copy, which tests/cli/commands compares with the tables.
add_custom_target(flag_reference
  COMMAND ${CMAKE_COMMAND} -E copy_if_different ${texts}/flags.md ${CMAKE_SOURCE_DIR}/docs/operating/flags.md VERBATIM)
add_dependencies(flag_reference manual)
add_custom_target(installed DEPENDS keelson manual)  # all that `cmake --install` needs

install(TARGETS keelson RUNTIME DESTINATION bin)
# A crash report needs the names of the functions, which a full strip would remove.
install(CODE "execute_process(COMMAND \"${CMAKE_STRIP}\" --strip-debug \"\$ENV{DESTDIR}\${CMAKE_INSTALL_PREFIX}/bin/keelson\"
                              COMMAND_ERROR_IS_FATAL ANY)")
install(FILES ${texts}/keelson.1.gz DESTINATION share/man/man1)
install(FILES ${texts}/keelson DESTINATION share/bash-completion/completions)
install(FILES ${texts}/keelson.fish DESTINATION share/fish/vendor_completions.d)
install(FILES debian/copyright ${texts}/changelog.gz ${texts}/changelog.Debian.gz DESTINATION share/doc/keelson)
install(DIRECTORY monitoring DESTINATION share/keelson
        DIRECTORY_PERMISSIONS OWNER_READ OWNER_WRITE OWNER_EXECUTE GROUP_READ GROUP_EXECUTE WORLD_READ WORLD_EXECUTE)
# Some places, and what the files of the service say about each other's, depend on the prefix, which only
# the installation knows.
install(CODE "set(keelson_texts \"${texts}\")
set(keelson_service \"${CMAKE_CURRENT_SOURCE_DIR}/systemd\")
set(keelson_made \"${CMAKE_CURRENT_BINARY_DIR}/service\")")
install(SCRIPT install_by_prefix.cmake)
install(SCRIPT install_docs.cmake)

include(debian.cmake)
