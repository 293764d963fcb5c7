// What every call passes before its service sees it: etcd's interceptors.
#pragma once

#include <array>
#include <functional>
#include <memory>
#include <string>
#include <string_view>

#include "absl/functional/any_invocable.h"
#include "api/base/metrics.h"
#include "api/model/errors.h"
#include "shim/auth/identity.h"
#include "shim/rpc/access.h"
#include "shim/rpc/context.h"
#include "shim/transport/service.h"

namespace keelson::rpc {

// Counts the request by its client's version (metadata client-api-version), refuses a version that
// is no text, and, when metadata says hasleader=true, refuses while no leader is known, unless the
// method waits for one. On a learner, and on a member that differs from its quorum, it admits only
// what shows that member's own data. It also applies the method's row of the permission table.
// Thread-safe.
class RequestGate {
 public:
  enum class Kind { kUnary, kStream, kWaitingStream };

  // REQUIRES: start-up, as the counters are registered here.
  RequestGate(ServiceContext& context, Kind kind, MethodPath path);

  // kNone: the call may go on. `message` is that of a unary method, and "" for a stream.
  model::Error admit(const transport::Call& call, std::string_view message) const;

  // The caller as far as it is known without waiting. Unless it is accepted(), call resolve().
  auth::Identity identify(const transport::Call& call) const;
  // False for the progress and cancel requests of a watch, which outlives its token.
  bool needs_identity(std::string_view message) const;
  // Ends the call if the rule rejects it; otherwise calls `proceed`, possibly on another thread.
  // `bytes` is the memory that `proceed` holds.
  void resolve(const transport::CallPtr& call, size_t bytes,
               absl::AnyInvocable<void(const auth::Identity&) &&> proceed) const;

 private:
  bool serves_inspection(std::string_view message) const;
  bool must_confirm(const transport::Call& call) const;
  // See auth::Credentials::status_only.
  bool reports_status() const;

  // The versions that clients of etcd 3 send. Any other counts as unknown: a client must not be
  // able to make series.
  static constexpr std::array<std::string_view, 9> kVersions = {
      "unknown", "3.0", "3.1", "3.2", "3.3", "3.4", "3.5", "3.6", "3.7"};

  ServiceContext& context_;
  const bool waits_for_leader_;
  const std::string_view path_;
  const AccessRule access_;
  const bool administers_;
  std::array<base::Counter*, kVersions.size()> counters_;
};

using OpenFunction = std::function<std::unique_ptr<transport::StreamHandler>(transport::CallPtr)>;

// The flags are those of transport::Method.
struct StreamMethod {
  MethodPath path;
  bool client_streaming = false;
  bool server_streaming = true;
  bool endless = false;
  RequestGate::Kind kind = RequestGate::Kind::kStream;
};

// Registers a streaming method behind a gate. Access is checked for each message, as in etcd, so
// `open` must not send anything. See gated_stream.h for the threads that call the handler.
void add_stream(transport::MethodTable& table, ServiceContext& context, const StreamMethod& stream,
                OpenFunction open);

}  // namespace keelson::rpc
