// Methods that use the generated Protobuf classes: all but KV, Watch and Lease. Thread-safe.
//
//   void hash_kv(ServiceContext&, transport::CallPtr, const etcdserverpb::HashKVRequest&);
//   add_unary(table, context, "/etcdserverpb.Maintenance/HashKV", typed<hash_kv>);
#pragma once

#include <string>
#include <string_view>
#include <utility>

#include "api/base/ids.h"
#include "shim/auth/identity.h"
#include "shim/rpc/context.h"
#include "shim/transport/service.h"

namespace google::protobuf {
class Message;
}

namespace keelson::rpc {

// grpc-go words its parse errors differently for methods that stream.
enum class MethodKind { kUnary, kStreaming };

// Parses `bytes` into `request`. On failure, ends the call with etcd's error and returns false.
[[nodiscard]] bool parse_request(transport::Call& call, MethodKind kind, std::string_view bytes,
                                 google::protobuf::Message& request);

// Completes a unary call. Invalid UTF-8 in a string field is sent unchanged.
void respond(transport::Call& call, const google::protobuf::Message& response);

// A response with only its header set.
template <class Response>
Response make_response(const ServiceContext& context, Revision revision, Term term) {
  Response response;
  auto& header = *response.mutable_header();
  header.set_cluster_id(context.cluster.cluster_id().value());
  header.set_member_id(context.cluster.local_id().value());
  header.set_revision(revision);
  header.set_raft_term(term.value());
  return response;
}

// Never defined: deduces a handler's request type.
template <class Request, class... Identity>
Request request_of(void (*handler)(ServiceContext&, transport::CallPtr, const Request&,
                                   Identity...));

// Adapts a handler of a parsed request to add_unary(). The request lives until the handler returns.
// A handler may take the caller's identity as its fourth parameter.
template <auto kHandler>
void typed(ServiceContext& context, transport::CallPtr call, const std::string& message,
           const auth::Identity& identity) {
  decltype(request_of(kHandler)) request;
  if (!parse_request(*call, MethodKind::kUnary, message, request)) return;
  if constexpr (requires { kHandler(context, call, request, identity); }) {
    kHandler(context, std::move(call), request, identity);
  } else {
    kHandler(context, std::move(call), request);
  }
}

}  // namespace keelson::rpc
