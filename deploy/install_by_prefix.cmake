# Run by the installation, for the prefix that was chosen: zsh's completion, the systemd unit, its user and
# its variables. Below /usr the variables stand in /etc, elsewhere in the prefix. Those of an earlier
# installation stay.
get_filename_component(keelson_prefix "${CMAKE_INSTALL_PREFIX}" ABSOLUTE)
set(keelson_etc "${keelson_prefix}/etc")
set(keelson_zsh site-functions)
if(keelson_prefix STREQUAL "/usr")
  set(keelson_etc /etc)
  set(keelson_zsh vendor-completions)  # the other folder belongs to the administrator
endif()
file(INSTALL "${keelson_texts}/_keelson" DESTINATION "${keelson_prefix}/share/zsh/${keelson_zsh}")
configure_file("${keelson_service}/keelson.service.in" "${keelson_made}/keelson.service" @ONLY)
file(INSTALL "${keelson_made}/keelson.service" DESTINATION "${keelson_prefix}/lib/systemd/system")
file(INSTALL "${keelson_service}/sysusers/keelson.conf" DESTINATION "${keelson_prefix}/lib/sysusers.d")
if(NOT EXISTS "$ENV{DESTDIR}${keelson_etc}/default/keelson")
  file(INSTALL "${keelson_service}/default/keelson" DESTINATION "${keelson_etc}/default"
       FILE_PERMISSIONS OWNER_READ OWNER_WRITE GROUP_READ)  # a database's password may come to stand there
endif()
