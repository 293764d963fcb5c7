// One call of a server's gRPC method, on a connection of its own. Blocks.
#pragma once

#include <grpcpp/channel.h>

#include <type_traits>

#include "shim/client/connection.h"

namespace keelson::cli {

// Fails as client::Connection::open() and call() do.
template <class Stub, class Request, class Response>
absl::StatusOr<Response> call_server(const client::Target& target, base::Duration timeout,
                                     grpc::Status (Stub::*method)(grpc::ClientContext*,
                                                                  const Request&, Response*),
                                     const std::type_identity_t<Request>& request = {}) {
  KEELSON_ASSIGN_OR_RETURN(const auto connection, client::Connection::open(target, timeout));
  Stub stub(connection->channel());
  Response response;
  KEELSON_RETURN_IF_ERROR(connection->call(
      [&](grpc::ClientContext* context) { return (stub.*method)(context, request, &response); }));
  return response;
}

}  // namespace keelson::cli
