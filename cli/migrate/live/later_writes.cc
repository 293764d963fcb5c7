#include "cli/migrate/live/later_writes.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "api/base/status.h"
#include "api/proto/rpc.pb.h"
#include "cli/migrate/live/etcd_client.h"

namespace keelson::migrate::live {

namespace {

constexpr base::Duration kSourceTimeout = std::chrono::seconds(30);

bool may_be_expiry(const mvccpb::Event& event) {
  return event.type() == mvccpb::Event::DELETE && event.prev_kv().lease() != 0;
}

// Reads the changes after `copied`, up to the first one that a client has made.
absl::StatusOr<bool> has_client_writes(EtcdClient& client, Revision copied, Revision now) {
  if (now <= copied) return false;
  pb::WatchRequest request;
  pb::WatchCreateRequest& create = *request.mutable_create_request();
  create.set_key(std::string(1, '\0'));
  create.set_range_end(std::string(1, '\0'));
  create.set_start_revision(copied + 1);
  create.set_prev_kv(true);
  bool only_expiries = true;
  Revision seen = copied;
  const auto read = [&](const pb::WatchResponse& response) {
    for (const mvccpb::Event& event : response.events()) {
      only_expiries = only_expiries && may_be_expiry(event);
      seen = event.kv().mod_revision();
    }
    return only_expiries && seen < now && !response.canceled();
  };
  const absl::Status watched = client.watch(request, read);
  if (!only_expiries) return true;
  KEELSON_RETURN_IF_ERROR(watched);
  return seen < now;  // a client has compacted the rest
}

}  // namespace

absl::Status refuse_later_writes(model::Dial dial, const std::string& endpoint, Revision copied) {
  EtcdClient client(std::move(dial), kSourceTimeout);
  Revision now = 0;
  const absl::Status asked = client.revision(now);
  const absl::StatusOr<bool> written = asked.ok() ? has_client_writes(client, copied, now) : asked;
  if (!written.ok()) {
    return absl::FailedPreconditionError(absl::StrCat(
        "cannot tell whether ", endpoint, " has taken writes since its snapshot (",
        base::error_text(written.status()), "); to copy it anyway, pass --while-in-use"));
  }
  if (!*written) return absl::OkStatus();
  return absl::FailedPreconditionError(absl::StrCat(
      endpoint, " is in use: it has gone from revision ", copied, " to ", now,
      " since its snapshot, and the copy would lack those writes. Stop its clients, or pass "
      "--while-in-use for a backup or for the initial copy of a live migration"));
}

}  // namespace keelson::migrate::live
