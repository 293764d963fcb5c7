// The RPCs of etcd's API that live migration, restore and discovery use. shim/client implements
// them with gRPC. The messages are only declared here, because api/proto/rpc.pb.h is slow to
// compile.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "api/base/clock.h"
#include "api/base/status.h"

namespace etcdserverpb {
class AlarmRequest;
class AlarmResponse;
class AuthStatusRequest;
class AuthStatusResponse;
class CompactionRequest;
class CompactionResponse;
class HashKVRequest;
class HashKVResponse;
class LeaseGrantRequest;
class LeaseGrantResponse;
class LeaseKeepAliveRequest;
class LeaseKeepAliveResponse;
class LeaseLeasesRequest;
class LeaseLeasesResponse;
class LeaseRevokeRequest;
class LeaseRevokeResponse;
class LeaseTimeToLiveRequest;
class LeaseTimeToLiveResponse;
class PutRequest;
class PutResponse;
class RangeRequest;
class RangeResponse;
class TxnRequest;
class TxnResponse;
class WatchRequest;
class WatchResponse;
}  // namespace etcdserverpb

namespace keelson {
class QuotasRequest;
class QuotasResponse;
}  // namespace keelson

namespace keelson::model {

using PermissionRange = std::pair<std::string, std::string>;  // key and range_end

struct RangeAccess {
  bool read = false, write = false;
  bool operator==(const RangeAccess&) const = default;
};

// One request to the Auth service.
struct AuthChange {
  enum class Kind : uint8_t {
    kEnable,
    kDisable,
    kAddUser,  // who cannot log in until kSetPassword
    kDeleteUser,
    kSetPassword,
    kGrantRole,
    kRevokeRole,
    kAddRole,
    kDeleteRole,
    kGrantPermission,
    kRevokePermission,
  };
  Kind kind = Kind::kEnable;
  std::string user = {}, role = {};
  PermissionRange range = {};
  RangeAccess access = {};
  std::string password_hash = {};
  bool no_password = false;
};

// Whether a retry may succeed: Unavailable (no connection, no leader), DeadlineExceeded, or etcd's
// "too many requests". A write that failed in this way may still have been applied.
bool is_transient(const absl::Status& status);

// Receives each response of a stream. Returning false ends the call, which then returns OK.
template <class Response>
using OnResponse = std::function<bool(const Response&)>;

// A connection to one server. Calls block and come from one thread at a time. Errors have the
// server's gRPC code; a failed connection is Unavailable. Dial again after a transient error.
class Channel {
 public:
  virtual ~Channel() = default;

  virtual absl::Status call(const etcdserverpb::RangeRequest&, etcdserverpb::RangeResponse&) = 0;
  virtual absl::Status call(const etcdserverpb::PutRequest&, etcdserverpb::PutResponse&) = 0;
  virtual absl::Status call(const etcdserverpb::TxnRequest&, etcdserverpb::TxnResponse&) = 0;
  virtual absl::Status call(const etcdserverpb::CompactionRequest&,
                            etcdserverpb::CompactionResponse&) = 0;
  virtual absl::Status call(const etcdserverpb::LeaseGrantRequest&,
                            etcdserverpb::LeaseGrantResponse&) = 0;
  virtual absl::Status call(const etcdserverpb::LeaseRevokeRequest&,
                            etcdserverpb::LeaseRevokeResponse&) = 0;
  virtual absl::Status call(const etcdserverpb::LeaseTimeToLiveRequest&,
                            etcdserverpb::LeaseTimeToLiveResponse&) = 0;
  virtual absl::Status call(const etcdserverpb::LeaseLeasesRequest&,
                            etcdserverpb::LeaseLeasesResponse&) = 0;
  virtual absl::Status call(const etcdserverpb::HashKVRequest&, etcdserverpb::HashKVResponse&) = 0;
  virtual absl::Status call(const etcdserverpb::AlarmRequest&, etcdserverpb::AlarmResponse&) = 0;
  virtual absl::Status call(const etcdserverpb::AuthStatusRequest&,
                            etcdserverpb::AuthStatusResponse&) = 0;
  // Keelson's own, so etcd responds Unimplemented.
  virtual absl::Status call(const QuotasRequest&, QuotasResponse&) = 0;
  virtual absl::Status change_auth(const AuthChange&) = 0;

  // These send the requests, half-close the stream, and read until it ends.
  virtual absl::Status watch(const etcdserverpb::WatchRequest&,
                             const OnResponse<etcdserverpb::WatchResponse>&) = 0;
  virtual absl::Status keep_alive(const std::vector<etcdserverpb::LeaseKeepAliveRequest>&,
                                  const OnResponse<etcdserverpb::LeaseKeepAliveResponse>&) = 0;

  // Cancels the call in flight and fails all later ones. Thread-safe.
  virtual void shut() = 0;
};

// Opens a channel. `timeout` limits each unary call, and each pause in a stream.
using Dial = std::function<absl::StatusOr<std::unique_ptr<Channel>>(base::Duration timeout)>;

}  // namespace keelson::model
