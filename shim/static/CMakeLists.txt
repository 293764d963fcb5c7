# The servers as one file each, for deploy/archive/build. They have the objects of the dynamic ones. The files here replace
# what their libraries would load from the host: each __wrap_NAME receives the calls of NAME, and can call __real_NAME.
file(GLOB sources CONFIGURE_DEPENDS *.cc)
keelson_server(keelson_static ${sources})
keelson_server(keelson_lab_static ${sources} ${CMAKE_SOURCE_DIR}/shim/lab/program/extension.cc)
target_link_libraries(keelson_lab_static PRIVATE shim_lab)

set(libraries ${CMAKE_BINARY_DIR}/static-libraries)
foreach(server keelson_static keelson_lab_static)
  foreach(function dlopen dlerror X509_get_default_cert_file X509_get_default_cert_dir SSL_set_connect_state)
    target_link_options(${server} PRIVATE LINKER:--wrap=${function})
  endforeach()
  set_target_properties(${server} PROPERTIES EXCLUDE_FROM_ALL ON RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}
                        CXX_LINKER_LAUNCHER "${CMAKE_SOURCE_DIR}/deploy/archive/link;${libraries};${server}"
                        LINK_DEPENDS ${libraries}/usr/local/lib/libmariadb.a)
endforeach()
