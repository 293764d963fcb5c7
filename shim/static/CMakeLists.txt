# The server as one file, for deploy/archive/build. It has the objects of the dynamic server. The files here replace what
# its libraries would load from the host: each __wrap_NAME receives the calls of NAME, and can call __real_NAME.
file(GLOB sources CONFIGURE_DEPENDS *.cc)
keelson_server(keelson_static ${sources})
target_link_libraries(keelson_static PRIVATE PkgConfig::libmariadb)
foreach(function dlopen dlerror X509_get_default_cert_file X509_get_default_cert_dir SSL_set_connect_state
                 mysql_client_find_plugin)
  target_link_options(keelson_static PRIVATE LINKER:--wrap=${function})
endforeach()
set(libraries ${CMAKE_BINARY_DIR}/static-libraries)
set_target_properties(keelson_static PROPERTIES EXCLUDE_FROM_ALL ON RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}
                      CXX_LINKER_LAUNCHER "${CMAKE_SOURCE_DIR}/deploy/archive/link;${libraries}"
                      LINK_DEPENDS ${libraries}/usr/local/lib/libcurl.a)
