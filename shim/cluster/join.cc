#include "shim/cluster/join.h"

#include <algorithm>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_join.h"
#include "api/base/bytes.h"
#include "api/base/status.h"
#include "api/base/waiter.h"
#include "backends/native/startup/old_etcd.h"
#include "raft/peer/headers.h"
#include "raft/peer/request.h"
#include "shim/cluster/peer_reports.h"
#include "shim/cluster/startup_client.h"
#include "shim/cluster/versions.h"

namespace keelson::cluster {

namespace {
using native::PeerReport;
using Members = std::vector<model::Member>;

constexpr base::Duration kJoinTimeout = std::chrono::seconds(30);
constexpr base::Duration kDowngradeTimeout = std::chrono::seconds(10);
constexpr base::Duration kRetryInterval = std::chrono::milliseconds(200);
constexpr base::Duration kDialWait = std::chrono::milliseconds(1500);
constexpr base::Duration kLogInterval = std::chrono::seconds(5);

// The other members of --initial-cluster, and what they said last.
class InitialPeers {
 public:
  InitialPeers(const Options& options, const base::Runtime& runtime)
      : runtime_(runtime),
        timeout_(options.request_timeout()),
        startup_(options, runtime),
        peers_(options.initial_members) {
    std::erase_if(peers_, [&](const model::Member& each) { return each.name == options.name; });
  }

  absl::Status status() const { return startup_.status(); }
  PeerReports& fetch() { return last_ = fetch_peer_reports(startup_.client(), peers_); }
  void wait(const std::string& reason) {
    if (const base::MonotonicTime now = runtime_.clock.now(); now >= next_log_) {
      next_log_ = now + kLogInterval;
      KEELSON_LOG(runtime_.logger, kWarn, "waiting for the members of --initial-cluster",
                  {"reason", reason}, {"errors", last_.errors},
                  {"advice", "start them, and check their peer URLs, firewalls and peer TLS"});
    }
    waiter_.sleep(kRetryInterval);
  }

  // Of those that run in `cluster`. Fails if one of them is too old.
  absl::StatusOr<std::vector<MemberVersion>> versions(ClusterId cluster) {
    using Versions = std::vector<MemberVersion>;
    Versions out = waiter_
                       .get<Versions>(4 * timeout_,
                                      [&](auto done) {
                                        ask_for_versions(startup_.client(), running_in(cluster),
                                                         timeout_, std::move(done));
                                      })
                       .value_or(Versions());
    for (const MemberVersion& each : out) {
      if (native::is_old_etcd(each.server) || native::is_old_etcd(each.cluster)) {
        return native::old_etcd_error("the cluster runs");
      }
    }
    return out;
  }

  // By the first member that knows: the response is linearizable.
  bool is_downgrading(ClusterId cluster) {
    std::vector<std::string> urls;
    for (const model::Member& member : running_in(cluster)) {
      urls.insert(urls.end(), member.peer_urls.begin(), member.peer_urls.end());
    }
    peer::Request request;
    request.path = "/downgrade/enabled";
    const auto result = waiter_.get<base::HttpResult>(kDowngradeTimeout, [&](auto done) {
      peer::request_with_failover(startup_.client(), urls, request, std::move(done));
    });
    return result && result->response.status == 200 && result->response.body == "true";
  }

 private:
  Members running_in(ClusterId cluster) const {
    Members out;
    for (size_t i = 0; i < peers_.size(); ++i) {
      if (last_.reports[i].cluster == cluster) out.push_back(peers_[i]);
    }
    return out;
  }

  const base::Runtime& runtime_;
  const base::Duration timeout_;
  StartupClient startup_;
  Members peers_;
  PeerReports last_;
  base::Waiter waiter_;
  base::MonotonicTime next_log_ = runtime_.clock.now() + std::chrono::seconds(1);
};

// Every member of `actual` has to be in --initial-cluster with its own addresses, and nobody else.
// URLs that are spelled alike are paired first, so that a dead peer's name need not resolve.
absl::StatusOr<MemberId> find_self(const Options& options, Members actual, SameUrls same_urls) {
  const size_t size = actual.size();
  Members named = options.initial_members;
  MemberId self;
  std::string lookup_error;
  for (const bool resolve : {false, true}) {
    std::erase_if(actual, [&](const model::Member& member) {
      const auto match = std::ranges::find_if(named, [&](const model::Member& each) {
        if (!resolve) return each.peer_urls == member.peer_urls;
        const absl::StatusOr<bool> same = same_urls(each.peer_urls, member.peer_urls);
        if (!same.ok()) lookup_error = " (" + base::error_text(same.status()) + ")";
        return same.value_or(false);
      });
      if (match == named.end()) return false;
      if (match->name == options.name) self = member.id;
      named.erase(match);
      return true;
    });
  }
  const std::string rule = "--initial-cluster must list exactly the members of the cluster: ";
  if (!actual.empty()) {
    return absl::InvalidArgumentError(rule + "it lacks the member at " +
                                      absl::StrJoin(actual.front().peer_urls, ",") + lookup_error);
  }
  if (self == MemberId()) {
    return absl::NotFoundError(
        "this member is not in the cluster: add it first, with `etcdctl member add " +
        options.name + " --peer-urls=" + options.peer_urls.front() + "`");
  }
  if (named.empty()) return self;
  return absl::InvalidArgumentError(rule + "it lists " +
                                    std::to_string(options.initial_members.size()) +
                                    ", but the cluster has " + std::to_string(size));
}

// The identity according to one peer's report, which none of `all` may know as started.
absl::StatusOr<backends::Identity> identity_in(const PeerReport& report,
                                               const std::vector<PeerReport>& all,
                                               const Options& options, SameUrls same_urls) {
  const absl::StatusOr<MemberId> id = find_self(options, report.members, same_urls);
  if (!id.ok()) return id.status();
  const backends::Identity self{report.cluster, *id};
  if (absl::Status status = native::check_never_started(*id, {}, all); !status.ok()) return status;
  // This member would reject additions in the log that the others have accepted.
  const auto learners =
      static_cast<size_t>(std::ranges::count(report.members, true, &model::Member::is_learner));
  if (learners <= options.max_learners) return self;
  return absl::FailedPreconditionError("membership: too many learner members in cluster: it has " +
                                       std::to_string(learners) +
                                       "; set --max-learners as on the other members");
}

// A member that has data may lack the flag, because encryption is enabled one member at a time.
absl::Status refuse_plaintext_copy(const Options& options, const PeerReports& peers) {
  if (options.has_encryption_config || peers.encrypting_url.empty()) return absl::OkStatus();
  return absl::FailedPreconditionError(
      "the member at " + peers.encrypting_url +
      " encrypts its data at rest, and this one would store it in plaintext: pass "
      "--encryption-config as on that member, or with `identity` as the first provider if "
      "plaintext is intended");
}

// The first member of a cluster that has grown since, as kubeadm's do, has no peer in its flags.
// But running peers dial it ten times a second. A server for this machine alone does not wait.
absl::Status check_not_dialled(const Options& options, const PeerServer& server, MemberId self) {
  const auto is_local = [](const std::string& url) {
    const std::optional<base::HttpTarget> target = peer::parse_url(url);
    return !target || target->host == "localhost" || target->host == "127.0.0.1";
  };
  if (std::ranges::all_of(options.peer_urls, is_local)) return absl::OkStatus();
  KEELSON_RETURN_IF_ERROR(server.listen_status());
  base::Waiter().sleep(kDialWait);
  const MemberId dialled = server.dialled_as();
  if (dialled == MemberId()) return absl::OkStatus();
  if (dialled == self) return native::lost_data_error(self);
  return absl::FailedPreconditionError(
      "a running cluster has member " + base::hex_id(dialled.value()) +
      " at this peer URL: join it with --initial-cluster-state=existing and all its members in "
      "--initial-cluster");
}

}  // namespace

absl::Status await_bootstrap(const Options& options, const base::Runtime& runtime,
                             const PeerServer& server, const backends::Identity& self) {
  if (options.initial_members.size() < 2) return check_not_dialled(options, server, self.member);
  KEELSON_RETURN_IF_ERROR(server.listen_status());
  InitialPeers peers(options, runtime);
  KEELSON_RETURN_IF_ERROR(peers.status());
  for (;;) {
    PeerReports& fetched = peers.fetch();
    KEELSON_RETURN_IF_ERROR(refuse_plaintext_copy(options, fetched));
    absl::Status status = native::check_bootstrap(self, options.peer_urls, fetched.reports);
    if (status.ok()) return peers.versions(self.cluster).status();
    if (!absl::IsUnavailable(status)) return status;
    for (const PeerReport& report : fetched.reports) {
      if (report.members.empty() || report.cluster == self.cluster) continue;
      fetched.errors.push_back("cluster ID mismatch: a peer is in cluster " +
                               base::hex_id(report.cluster.value()) +
                               "; compare --initial-cluster and --initial-cluster-token, or join "
                               "with --initial-cluster-state=existing");
    }
    peers.wait(base::error_text(status));
  }
}

absl::StatusOr<backends::Identity> join_existing(const Options& options,
                                                 const base::Runtime& runtime, SameUrls same_urls) {
  const std::string no_info = "cannot fetch cluster info from peer urls: ";
  if (options.initial_members.size() < 2)
    return absl::InvalidArgumentError(no_info + "--initial-cluster lists no other member");
  InitialPeers peers(options, runtime);
  KEELSON_RETURN_IF_ERROR(peers.status());
  const base::MonotonicTime deadline = runtime.clock.now() + kJoinTimeout;
  std::vector<PeerReport> reports;
  for (;;) {
    const PeerReports& fetched = peers.fetch();
    KEELSON_RETURN_IF_ERROR(refuse_plaintext_copy(options, fetched));
    reports = fetched.reports;
    std::erase_if(reports, [](const PeerReport& report) { return report.members.empty(); });
    if (!reports.empty()) break;
    if (runtime.clock.now() >= deadline)
      return absl::UnavailableError(no_info + absl::StrJoin(fetched.errors, "; "));
    peers.wait("no peer has sent its member list");
  }
  // A peer that lags may not know of this member yet, or still lists its predecessor.
  absl::StatusOr<backends::Identity> self;
  for (size_t i = 0; i < reports.size() && !self.ok(); ++i)
    self = identity_in(reports[i], reports, options, same_urls);
  const ClusterId cluster = self.ok() ? self->cluster : reports.front().cluster;
  const auto versions = peers.versions(cluster);
  if (!versions.ok()) return versions.status();
  if (!self.ok() || may_join(peers.is_downgrading(cluster), *versions)) return self;
  return absl::FailedPreconditionError("incompatible with current running cluster");
}

}  // namespace keelson::cluster
