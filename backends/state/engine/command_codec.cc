#include "backends/state/engine/command_codec.h"

#include <array>

#include "api/base/check.h"
#include "api/base/wire.h"
#include "api/model/kv_codec.h"
#include "backends/state/engine/auth_messages.h"
#include "backends/state/engine/extensions.h"

namespace keelson::engine {

namespace wire = base::wire;
using base::wire::Reader;
using model::decode;
using model::encode;

namespace {

// Beside those below.
using engine::decode;
using engine::encode;

// Members of InternalRaftRequest in the order in which etcd looks for the one that is set.
enum Field : uint32_t {
  kId = 1,
  kRange = 3,
  kPut = 4,
  kDeleteRange = 5,
  kTxn = 6,
  kCompaction = 7,
  kLeaseGrant = 8,
  kLeaseRevoke = 9,
  kAlarm = 10,
  kLeaseCheckpoint = 11,
  kHeader = 100,
  kAuthStatus = 1013,
  kAuthUserGet = 1102,
  kAuthUserList = 1106,
  kAuthRoleList = 1107,
  kAuthRoleGet = 1202,
  kClusterVersionSet = 1300,
  kMemberAttrSet = 1301,
  kDowngradeInfoSet = 1302,
  kDowngradeVersionTest = 9900,
};
using AuthKind = model::AuthRequest::Kind;
constexpr uint32_t auth_field(AuthKind kind) {
  return static_cast<uint32_t>(kind);
}
constexpr std::array<uint32_t, 34> kOrder = {kClusterVersionSet,
                                             kMemberAttrSet,
                                             kDowngradeInfoSet,
                                             kDowngradeVersionTest,
                                             kRange,
                                             kPut,
                                             kDeleteRange,
                                             kTxn,
                                             kCompaction,
                                             kLeaseGrant,
                                             kLeaseRevoke,
                                             kLeaseCheckpoint,
                                             kAlarm,
                                             auth_field(AuthKind::kAuthenticate),
                                             auth_field(AuthKind::kEnable),
                                             auth_field(AuthKind::kDisable),
                                             kAuthStatus,
                                             auth_field(AuthKind::kUserAdd),
                                             auth_field(AuthKind::kUserDelete),
                                             auth_field(AuthKind::kUserChangePassword),
                                             auth_field(AuthKind::kUserGrantRole),
                                             kAuthUserGet,
                                             auth_field(AuthKind::kUserRevokeRole),
                                             auth_field(AuthKind::kRoleAdd),
                                             auth_field(AuthKind::kRoleGrantPermission),
                                             kAuthRoleGet,
                                             auth_field(AuthKind::kRoleRevokePermission),
                                             auth_field(AuthKind::kRoleDelete),
                                             kAuthUserList,
                                             kAuthRoleList,
                                             kLeaseKeepAliveField,
                                             kLeaseExpireField,
                                             kSettingsField,
                                             kRevisionBumpField};

void encode(const model::ClusterVersionSetRequest& r, std::string& out) {
  wire::append_bytes(out, 1, r.version);
}
void encode(const model::MemberAttrSetRequest& r, std::string& out) {
  wire::append_uint(out, 1, r.member.value());
  std::string attributes;
  wire::append_bytes(attributes, 1, r.name);
  for (std::string_view url : r.client_urls) wire::append_message(attributes, 2, url);
  wire::append_message(out, 2, attributes);
}
void encode(const model::DowngradeInfoSetRequest& r, std::string& out) {
  wire::append_bool(out, 1, r.enabled);
  wire::append_bytes(out, 2, r.version);
}

bool decode(std::string_view bytes, model::ClusterVersionSetRequest& out) {
  Reader reader(bytes);
  while (reader.next()) {
    if (reader.field() == 1) out.version = reader.bytes();
  }
  return reader.ok();
}
bool decode(std::string_view bytes, model::MemberAttrSetRequest& out) {
  Reader reader(bytes);
  bool attributes = false;
  while (reader.next()) {
    if (reader.field() == 1) out.member = MemberId(reader.uint());
    if (reader.field() != 2) continue;
    attributes = true;
    Reader inner(reader.bytes());
    while (inner.next()) {
      if (inner.field() == 1) out.name = inner.bytes();
      if (inner.field() == 2) out.client_urls.push_back(inner.bytes());
    }
    if (!inner.ok()) reader.fail();
  }
  // etcd's members panic on a request without attributes.
  return reader.ok() && attributes;
}
bool decode(std::string_view bytes, model::DowngradeInfoSetRequest& out) {
  Reader reader(bytes);
  while (reader.next()) {
    if (reader.field() == 1) out.enabled = reader.boolean();
    if (reader.field() == 2) out.version = reader.bytes();
  }
  return reader.ok();
}

template <class Request>
constexpr uint32_t field_of() {
  if constexpr (std::is_same_v<Request, model::PutRequest>) return kPut;
  if constexpr (std::is_same_v<Request, model::DeleteRangeRequest>) return kDeleteRange;
  if constexpr (std::is_same_v<Request, model::TxnRequest>) return kTxn;
  if constexpr (std::is_same_v<Request, model::CompactionRequest>) return kCompaction;
  if constexpr (std::is_same_v<Request, model::LeaseGrantRequest>) return kLeaseGrant;
  if constexpr (std::is_same_v<Request, model::LeaseRevokeRequest>) return kLeaseRevoke;
  if constexpr (std::is_same_v<Request, model::LeaseCheckpointRequest>) return kLeaseCheckpoint;
  if constexpr (std::is_same_v<Request, model::AlarmRequest>) return kAlarm;
  if constexpr (std::is_same_v<Request, model::ClusterVersionSetRequest>) return kClusterVersionSet;
  if constexpr (std::is_same_v<Request, model::MemberAttrSetRequest>) return kMemberAttrSet;
  if constexpr (std::is_same_v<Request, model::DowngradeInfoSetRequest>) return kDowngradeInfoSet;
  if constexpr (std::is_same_v<Request, model::LeaseKeepAliveRequest>) return kLeaseKeepAliveField;
  if constexpr (std::is_same_v<Request, model::LeaseExpireRequest>) return kLeaseExpireField;
  if constexpr (std::is_same_v<Request, model::SettingsRequest>) return kSettingsField;
  if constexpr (std::is_same_v<Request, model::RevisionBumpRequest>) return kRevisionBumpField;
  return 0;
}

// RequestHeader{ID 1, username 2, auth_revision 3}.
void append_header(uint64_t request_id, const model::Caller& caller, std::string& out) {
  size_t size =
      wire::uint_field_size(1, request_id) + wire::uint_field_size(3, caller.auth_revision);
  if (!caller.user.empty()) size += wire::bytes_field_size(2, caller.user.size());
  wire::append_tag(out, kHeader, wire::kBytes);
  wire::append_varint(out, size);
  wire::append_uint(out, 1, request_id);
  wire::append_bytes(out, 2, caller.user);
  wire::append_uint(out, 3, caller.auth_revision);
}

// Of several headers the last word on each field counts.
bool take_header(std::string_view bytes, model::Caller& out) {
  Reader reader(bytes);
  while (reader.next()) {
    if (reader.field() == 2) out.user = reader.bytes();
    if (reader.field() == 3) out.auth_revision = reader.uint();
  }
  return reader.ok();
}

// Appends `request` as a sub-message; its length is known only afterwards, so room for a length of
// two bytes is left and corrected when it was too much or too little.
template <class Request>
void append_request(const Request& request, std::string& out) {
  constexpr size_t kRoom = 2;
  wire::append_tag(out, field_of<Request>(), wire::kBytes);
  size_t at = out.size();
  out.append(kRoom, '\0');
  encode(request, out);
  uint64_t length = out.size() - at - kRoom;
  size_t width = wire::varint_size(length);
  if (width != kRoom) out.replace(at, kRoom, width, '\0');
  wire::put_varint(out.data() + at, length);
}

bool well_formed(std::string_view bytes) {
  Reader reader(bytes);
  while (reader.next()) continue;
  return reader.ok();
}

template <class Request>
bool take(std::string_view bytes, model::Command& out) {
  return decode(bytes, out.body.emplace<Request>());
}

bool take_auth(const model::AuthRequest& request, model::Command& out) {
  out.body = request;
  AuthArguments arguments;
  return decode(request, arguments);
}

bool take_field(uint32_t field, std::string_view bytes, model::Command& out) {
  switch (field) {
    case kPut:
      return take<model::PutRequest>(bytes, out);
    case kDeleteRange:
      return take<model::DeleteRangeRequest>(bytes, out);
    case kTxn:
      return take<model::TxnRequest>(bytes, out);
    case kCompaction:
      return take<model::CompactionRequest>(bytes, out);
    case kLeaseGrant:
      return take<model::LeaseGrantRequest>(bytes, out);
    case kLeaseRevoke:
      return take<model::LeaseRevokeRequest>(bytes, out);
    case kLeaseCheckpoint:
      return take<model::LeaseCheckpointRequest>(bytes, out);
    case kAlarm:
      return take<model::AlarmRequest>(bytes, out);
    case kClusterVersionSet:
      return take<model::ClusterVersionSetRequest>(bytes, out);
    case kMemberAttrSet:
      return take<model::MemberAttrSetRequest>(bytes, out);
    case kDowngradeInfoSet:
      return take<model::DowngradeInfoSetRequest>(bytes, out);
    case kLeaseKeepAliveField:
      return take<model::LeaseKeepAliveRequest>(bytes, out);
    case kLeaseExpireField:
      return take<model::LeaseExpireRequest>(bytes, out);
    case kSettingsField:
      return take<model::SettingsRequest>(bytes, out);
    case kRevisionBumpField:
      return take<model::RevisionBumpRequest>(bytes, out);
    // Questions, which etcd asks through its log. They change nothing.
    case kRange:
    case kDowngradeVersionTest:
    case kAuthStatus:
    case kAuthUserGet:
    case kAuthUserList:
    case kAuthRoleGet:
    case kAuthRoleList:
      return well_formed(bytes);
    default:  // the rest of kOrder
      return take_auth({static_cast<AuthKind>(field), bytes}, out);
  }
}

// What the envelope holds: the first of kOrder that is set, and all bytes given for it.
struct Envelope {
  uint32_t field = 0;
  size_t parts = 0;
  std::string_view part;
  bool identified = false;  // a header or an id
  model::Caller caller;
};

bool open_envelope(std::string_view bytes, Envelope& out) {
  size_t rank = kOrder.size();
  Reader reader(bytes);
  while (reader.next()) {
    uint32_t field = reader.field();
    if (field == kHeader || (field == kId && reader.uint() != 0)) out.identified = true;
    if (field == kHeader && !take_header(reader.bytes(), out.caller)) return false;
    for (size_t i = 0; i <= rank && i < kOrder.size(); ++i) {
      if (kOrder[i] != field) continue;
      out.parts = i == rank ? out.parts + 1 : 1;
      out.part = reader.bytes();
      out.field = field;
      rank = i;
    }
  }
  return reader.ok() && out.identified && rank < kOrder.size();
}

// What etcd's members before 3.5 say of themselves and of the cluster's version, in a form of their
// own: Request{ID 1, method 2, path 3, value 4}. Those of 3.7 pass over it.
bool of_old_members(std::string_view bytes) {
  std::string_view method, path;
  Reader reader(bytes);
  while (reader.next()) {
    if (reader.field() == 2) method = reader.bytes();
    if (reader.field() == 3) path = reader.bytes();
  }
  return reader.ok() && method == "PUT" &&
         (path == "/0/version" ||
          (path.starts_with("/0/members/") && path.ends_with("/attributes")));
}

bool decode_request(std::string_view bytes, const std::shared_ptr<const void>& owner,
                    model::Command& out) {
  Envelope envelope;
  if (!open_envelope(bytes, envelope)) return false;
  if (owner != nullptr && envelope.parts == 1) {
    out.entry = owner;
    out.caller = {.user = envelope.caller.user, .auth_revision = envelope.caller.auth_revision};
    return take_field(envelope.field, envelope.part, out);
  }
  out.storage = std::make_unique<std::string>();
  out.storage->reserve(envelope.part.size() + envelope.caller.user.size());
  if (envelope.parts == 1) {
    *out.storage = envelope.part;
  } else {
    // Protobuf merges a message given in parts; parsing their concatenation is just that.
    Reader reader(bytes);
    while (reader.next()) {
      if (reader.field() == envelope.field) out.storage->append(reader.bytes());
    }
  }
  // Behind the request, which is all that take_field() sees.
  const size_t size = out.storage->size();
  out.storage->append(envelope.caller.user);
  const std::string_view all = *out.storage;
  out.caller = {.user = all.substr(size), .auth_revision = envelope.caller.auth_revision};
  return take_field(envelope.field, all.substr(0, size), out);
}

}  // namespace

void encode_command(const model::Command& command, uint64_t request_id, std::string& out) {
  std::visit(
      [&](const auto& request) {
        using Request = std::decay_t<decltype(request)>;
        if constexpr (std::is_same_v<Request, model::AuthRequest>) {
          append_header(request_id, command.caller, out);
          wire::append_message(out, auth_field(request.kind), request.message);
        } else if constexpr (field_of<Request>() == 0) {
          KEELSON_CHECK(false, "no command of the log");
        } else if constexpr (field_of<Request>() < kHeader) {
          append_request(request, out);
          append_header(request_id, command.caller, out);
        } else {
          append_header(request_id, command.caller, out);
          append_request(request, out);
        }
      },
      command.body);
}

bool decode_command(std::string_view bytes, model::Command& out,
                    const std::shared_ptr<const void>& owner) {
  out = {};
  if (decode_request(bytes, owner, out)) return true;
  out = {};
  return of_old_members(bytes);
}

}  // namespace keelson::engine
