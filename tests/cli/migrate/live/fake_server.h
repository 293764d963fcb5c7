// A server in memory behind the seam: a revision, leases, and calls that get lost.
#pragma once

#include <gtest/gtest.h>

#include <deque>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "cli/migrate/live/etcd_client.h"
#include "cli/migrate/live/origin.h"
#include "tests/cli/migrate/live/fake_auth.h"
#include "tests/cli/migrate/live/fake_channel.h"
#include "tests/support/status.h"

namespace keelson::migrate::live {

enum class Fate { kAnswered, kLostBefore, kLostAfter };

class FakeServer {
 public:
  Revision revision = 10;
  std::set<LeaseId> leases;
  int64_t count = 0;                      // that every range holds
  std::vector<std::string> transactions;  // the requests that happened
  std::map<std::string, Revision> changed;
  std::vector<std::string> calls;  // the methods, in order
  std::deque<Fate> fates;          // of the next calls
  absl::Status refusal;            // of the next transaction, unless it is ok
  AuthData auth{{false, 1}, {}, {}};

  model::Dial dial() { return dial_fake(*this); }

  absl::Status serve(const pb::RangeRequest&, pb::RangeResponse& out) {
    return run("Range", [&] {
      out.mutable_header()->set_revision(revision);
      out.set_count(count);
      return absl::OkStatus();
    });
  }
  absl::Status serve(const pb::TxnRequest& in, pb::TxnResponse& out) {
    return run("Txn", [&] {
      if (!refusal.ok()) return std::exchange(refusal, absl::OkStatus());
      EXPECT_EQ(in.compare_size(), 1);
      transact(in);
      out.mutable_header()->set_revision(revision);
      return absl::OkStatus();
    });
  }
  absl::Status serve(const pb::AuthStatusRequest&, pb::AuthStatusResponse& out) {
    return run("AuthStatus", [&] {
      out.set_enabled(auth.status.enabled);
      out.set_authrevision(auth.status.revision);
      return absl::OkStatus();
    });
  }
  absl::Status serve(const model::AuthChange& change) {
    return run("AuthChange", [&] {
      apply_change(change, auth);
      return absl::OkStatus();
    });
  }
  absl::Status serve(const pb::LeaseGrantRequest& in, pb::LeaseGrantResponse&) {
    return run("LeaseGrant", [&] {
      if (!leases.insert(in.id()).second)
        return absl::FailedPreconditionError("etcdserver: lease already exists");
      return absl::OkStatus();
    });
  }
  absl::Status serve(const pb::LeaseRevokeRequest& in, pb::LeaseRevokeResponse&) {
    return run("LeaseRevoke", [&] {
      leases.erase(in.id());
      return absl::OkStatus();
    });
  }
  absl::Status serve(const pb::LeaseTimeToLiveRequest& in, pb::LeaseTimeToLiveResponse& out) {
    return run("LeaseTimeToLive", [&] {
      out.set_ttl(leases.contains(in.id()) ? 20 : -1);
      out.set_grantedttl(leases.contains(in.id()) ? 30 : 0);
      return absl::OkStatus();
    });
  }
  absl::Status serve(const pb::LeaseLeasesRequest&, pb::LeaseLeasesResponse& out) {
    return run("LeaseLeases", [&] {
      out.mutable_header()->set_revision(revision);
      for (LeaseId id : leases) out.add_leases()->set_id(id);
      return absl::OkStatus();
    });
  }
  absl::Status serve(const std::vector<pb::LeaseKeepAliveRequest>& requests,
                     const model::OnResponse<pb::LeaseKeepAliveResponse>& on_response) {
    return run("LeaseKeepAlive", [&] {
      for (const pb::LeaseKeepAliveRequest& request : requests) {
        pb::LeaseKeepAliveResponse response;
        response.set_id(request.id());
        response.set_ttl(leases.contains(request.id()) ? 30 : 0);
        on_response(response);
      }
      return absl::OkStatus();
    });
  }

 private:
  absl::Status run(const std::string& method, const std::function<absl::Status()>& handler) {
    calls.push_back(method);
    Fate fate = Fate::kAnswered;
    if (!fates.empty()) {
      fate = fates.front();
      fates.pop_front();
    }
    if (fate != Fate::kLostBefore) KEELSON_RETURN_IF_ERROR(handler());
    return fate == Fate::kAnswered ? absl::OkStatus() : absl::UnavailableError("lost");
  }

  // Puts leave their revision; the first comparison decides.
  void transact(const pb::TxnRequest& txn) {
    if (changed[txn.compare(0).key()] >= txn.compare(0).mod_revision()) return;
    ++revision;
    transactions.push_back(txn.SerializeAsString());
    for (const pb::RequestOp& op : txn.success()) {
      if (op.has_request_put()) changed[op.request_put().key()] = revision;
    }
  }
};

// A source that has leases.
class FakeOrigin final : public Origin {
 public:
  std::set<LeaseId> leases_there;
  Revision at = 10;
  std::string difference;  // that compare() reports

  AuthData auth{{false, 1}, {}, {}};
  absl::Status auth_status(AuthStatus& out) override {
    out = auth.status;
    return {};
  }
  absl::Status revision(Revision& out) override {
    out = at;
    return {};
  }
  void follow(Revision) override {}
  Next next(base::Duration, Transaction&) override { return Next::kNothing; }
  std::string reason() const override { return ""; }
  absl::Status leases(std::optional<std::vector<LeaseId>>& out, Revision& revision) override {
    out.emplace(leases_there.begin(), leases_there.end());
    revision = at;
    return {};
  }
  absl::Status lease_ttl(LeaseId id, int64_t& out) override {
    out = leases_there.contains(id) ? 30 : 0;
    return {};
  }
  absl::Status compare(EtcdClient&, Revision, Comparison& out) override {
    out.difference = difference;
    return {};
  }
  absl::Status carry_compaction(EtcdClient&, Revision) override { return {}; }
};

inline Transaction transaction_of(Revision revision, std::vector<Change> changes) {
  return {revision, std::move(changes)};
}
inline Change put_of(std::string key, LeaseId lease = 0) {
  return {false, std::move(key), "v", lease};
}

}  // namespace keelson::migrate::live
