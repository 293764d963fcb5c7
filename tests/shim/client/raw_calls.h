// Calls the methods of transport::TestServer, whose messages are plain bytes.
#pragma once

#include <gmock/gmock.h>
#include <grpcpp/channel.h>
#include <grpcpp/generic/generic_stub.h>

#include <functional>
#include <string>
#include <vector>

#include "shim/client/connection.h"
#include "shim/client/stream.h"
#include "tests/shim/transport/test_server.h"
#include "tests/support/status.h"

namespace keelson::client {

inline constexpr base::Duration kTestTimeout = std::chrono::seconds(60);

inline Target loopback(uint16_t port) {
  return *parse_target("127.0.0.1:" + std::to_string(port), {});
}

inline Connection::Rpc raw_rpc(Connection& connection, const std::string& method,
                               const std::vector<std::string>& requests,
                               const std::function<bool(std::string)>& on_response) {
  return [=, &connection](grpc::ClientContext* context) {
    std::vector<grpc::ByteBuffer> buffers;
    for (const std::string& request : requests) {
      const grpc::Slice slice(request);
      buffers.emplace_back(&slice, 1);
    }
    StreamRunner runner(context, connection.timeout());
    const auto stream = grpc::GenericStub(connection.channel())
                            .PrepareCall(context, "/test.Test/" + method, runner.queue());
    return runner.exchange(
        *stream, std::span<const grpc::ByteBuffer>(buffers), [&](const grpc::ByteBuffer& response) {
          grpc::Slice slice;
          EXPECT_TRUE(response.DumpToSingleSlice(&slice).ok());
          return on_response({reinterpret_cast<const char*>(slice.begin()), slice.size()});
        });
  };
}

// One round trip on a new connection.
inline absl::Status echo(const Target& target, base::Duration timeout = kTestTimeout) {
  KEELSON_ASSIGN_OR_RETURN(const auto connection, Connection::open(target, timeout));
  std::string echoed;
  KEELSON_RETURN_IF_ERROR(
      connection->call(raw_rpc(*connection, "Echo", {"hello"}, [&](const std::string& response) {
        echoed = response;
        return true;
      })));
  EXPECT_EQ(echoed, "hello");
  return absl::OkStatus();
}

MATCHER_P2(FailsWith, code, text, "") {
  return arg.code() == code && error_message(arg).find(text) != std::string::npos;
}

}  // namespace keelson::client
