# The wire contract as generated C++: messages in api_proto, gRPC stubs in api_grpc.
file(GLOB protos CONFIGURE_DEPENDS *.proto)
set(called rpc encryption backup diagnostics kms otlp)  # the files with services that Keelson calls
set(test_only membership raft_internal)  # in api_proto_all
find_program(KEELSON_GRPC_PLUGIN grpc_cpp_plugin REQUIRED)

set(messages)
set(test_messages)
set(stubs)
set(headers)
foreach(proto ${protos})
  cmake_path(GET proto STEM name)
  set(base ${CMAKE_CURRENT_BINARY_DIR}/${name})
  set(outputs ${base}.pb.cc ${base}.pb.h)
  set(generators --cpp_out=${CMAKE_BINARY_DIR})
  if(name IN_LIST called)
    list(APPEND outputs ${base}.grpc.pb.cc ${base}.grpc.pb.h)
    list(APPEND generators --grpc_out=${CMAKE_BINARY_DIR} --plugin=protoc-gen-grpc=${KEELSON_GRPC_PLUGIN})
    list(APPEND stubs ${base}.grpc.pb.cc)
  endif()
  add_custom_command(
    OUTPUT ${outputs}
    COMMAND protobuf::protoc -I${CMAKE_SOURCE_DIR} ${generators} api/proto/${name}.proto
    WORKING_DIRECTORY ${CMAKE_SOURCE_DIR}
    DEPENDS ${protos} VERBATIM)
  if(name IN_LIST test_only)
    list(APPEND test_messages ${base}.pb.cc)
  else()
    list(APPEND messages ${base}.pb.cc)
  endif()
  list(APPEND headers ${base}.pb.h)
endforeach()
add_custom_target(api_proto_headers DEPENDS ${headers})  # all that a linter needs built

add_library(api_proto STATIC ${messages})
target_include_directories(api_proto SYSTEM PUBLIC ${CMAKE_BINARY_DIR})
target_link_libraries(api_proto PUBLIC protobuf::libprotobuf)
keelson_cold_code(api_proto)

add_library(api_proto_all STATIC EXCLUDE_FROM_ALL ${test_messages})
target_link_libraries(api_proto_all PUBLIC api_proto)
keelson_cold_code(api_proto_all)

# One unit each. Every generated file has these two names for itself, so they get the file's ID as a suffix.
set_target_properties(api_proto api_proto_all PROPERTIES
  UNITY_BUILD ${KEELSON_UNITY} UNITY_BUILD_BATCH_SIZE 0 UNITY_BUILD_UNIQUE_ID KEELSON_FILE_ID
  UNITY_BUILD_CODE_BEFORE_INCLUDE [[
#define KEELSON_PASTE(a, b) a##b
#define KEELSON_JOIN(a, b) KEELSON_PASTE(a, b)
#define schemas KEELSON_JOIN(schemas_, KEELSON_FILE_ID)
#define file_default_instances KEELSON_JOIN(file_default_instances_, KEELSON_FILE_ID)]])

add_library(api_grpc STATIC ${stubs})
target_link_libraries(api_grpc PUBLIC api_proto grpcpp)
set_target_properties(api_grpc PROPERTIES UNITY_BUILD ${KEELSON_UNITY})
# The stubs only forward to the library, and optimising their templates takes minutes.
target_compile_options(api_grpc PRIVATE -O0 -g0)
