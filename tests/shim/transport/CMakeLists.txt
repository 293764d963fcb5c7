# The interoperability service, shared by the tests here and by compat/interop's server.
add_library(interop_service STATIC interop_service.cc)
keelson_own_code(interop_service)
target_link_libraries(interop_service PUBLIC shim_transport)

add_executable(interop_server interop_server.cc)
keelson_own_code(interop_server)
target_link_libraries(interop_server PRIVATE interop_service shim_os)

add_library(transport_testing STATIC test_server.cc test_methods.cc raw_client.cc grpc_client.cc
                                      certificates.cc tls_client.cc test_streams.cc)
keelson_own_code(transport_testing)
target_link_libraries(transport_testing PUBLIC shim_transport shim_os support_grpc_mount GTest::gtest
                      PkgConfig::nghttp2)

keelson_test(transport_test DEPS transport_testing)
