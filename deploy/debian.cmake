# The Debian package, as CPack makes it. Its dependencies are those of the binary's libraries.
set(CPACK_GENERATOR DEB)
set(CPACK_PACKAGE_NAME keelson)
set(CPACK_PACKAGE_CONTACT "${KEELSON_PACKAGE_CONTACT}")
set(CPACK_PACKAGE_DESCRIPTION_SUMMARY "key-value store compatible with the etcd v3 API")
set(CPACK_DEBIAN_PACKAGE_DESCRIPTION
    "Keelson stores the data of kube-apiserver, or of any other etcd client, in a
Raft cluster, PostgreSQL, MySQL or SQLite, with optional encryption at rest.
It accepts etcd's flags, environment variables and configuration file.")
set(CPACK_DEBIAN_PACKAGE_RELEASE ${KEELSON_PACKAGE_RELEASE})
set(CPACK_DEBIAN_PACKAGE_SECTION database)
set(CPACK_DEBIAN_FILE_NAME DEB-DEFAULT)
set(CPACK_DEBIAN_COMPRESSION_TYPE xz)
set(CPACK_DEBIAN_PACKAGE_SHLIBDEPS ON)
if(CMAKE_CROSSCOMPILING)  # cmake/arm64.cmake
  set(CPACK_DEBIAN_PACKAGE_ARCHITECTURE arm64)
  set(CPACK_DEBIAN_PACKAGE_SHLIBDEPS_PRIVATE_DIRS
      ${CMAKE_SYSROOT}/lib ${CMAKE_SYSROOT}/lib/aarch64-linux-gnu ${CMAKE_SYSROOT}/usr/lib/aarch64-linux-gnu)
endif()
set(CPACK_DEBIAN_PACKAGE_DEPENDS
    "ca-certificates, debconf (>= 0.5) | debconf-2.0, systemd | systemd-standalone-sysusers | systemd-sysusers")
set(CPACK_DEBIAN_PACKAGE_SUGGESTS "etcd-client")
set(CPACK_DEBIAN_PACKAGE_CONTROL_STRICT_PERMISSION ON)
set(CPACK_DEBIAN_PACKAGE_CONTROL_EXTRA)
foreach(name conffiles templates config postinst prerm postrm)
  list(APPEND CPACK_DEBIAN_PACKAGE_CONTROL_EXTRA ${CMAKE_CURRENT_SOURCE_DIR}/debian/${name})
endforeach()
set(CPACK_SET_DESTDIR ON)  # so that the prefix is the one that the files will have
set(CPACK_INSTALL_PREFIX /usr)
include(CPack)
