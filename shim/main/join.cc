#include "shim/main/join.h"

#include <algorithm>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_join.h"
#include "api/base/bytes.h"
#include "api/base/status.h"
#include "backends/native/founding.h"
#include "backends/native/old_etcd.h"
#include "raft/peer/headers.h"
#include "raft/peer/questions.h"
#include "shim/cluster/await.h"
#include "shim/cluster/versions.h"
#include "shim/discovery/resolver.h"
#include "shim/main/early_client.h"
#include "shim/main/options.h"
#include "shim/main/peer_reports.h"

namespace keelson::main {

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
  InitialPeers(const ServeOptions& options, const Runtime& runtime)
      : runtime_(runtime),
        timeout_(options.request_timeout()),
        early_(options, runtime),
        peers_(options.founders) {
    std::erase_if(peers_, [&](const model::Member& each) { return each.name == options.name; });
  }

  absl::Status status() const { return base::to_status(early_.fault()); }
  PeerReports& fetch() { return last_ = fetch_peer_reports(early_.client(), peers_); }
  void wait(const std::string& reason) {
    if (const base::MonotonicTime now = runtime_.clock.now(); now >= next_log_) {
      next_log_ = now + kLogInterval;
      KEELSON_LOG(runtime_.logger, kWarn, "waiting for the members of --initial-cluster",
                  {"reason", reason}, {"errors", last_.errors});
    }
    waiter_.rest(kRetryInterval);
  }

  // Of those that run in `cluster`. Fails if one of them is too old.
  absl::StatusOr<std::vector<cluster::MemberVersion>> versions(ClusterId cluster) {
    using Versions = std::vector<cluster::MemberVersion>;
    Versions out =
        waiter_
            .get<Versions>(4 * timeout_,
                           [&](auto done) {
                             cluster::ask_for_versions(early_.client(), running_in(cluster),
                                                       timeout_, std::move(done));
                           })
            .value_or(Versions());
    for (const cluster::MemberVersion& each : out) {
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
    peer::Question question;
    question.path = "/downgrade/enabled";
    const auto result = waiter_.get<base::HttpResult>(kDowngradeTimeout, [&](auto done) {
      peer::ask_one_of(early_.client(), urls, question, std::move(done));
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

  const Runtime& runtime_;
  const base::Duration timeout_;
  EarlyClient early_;
  Members peers_;
  PeerReports last_;
  cluster::Waiter waiter_;
  base::MonotonicTime next_log_ = runtime_.clock.now() + std::chrono::seconds(1);
};

// Every member of `actual` has to be in --initial-cluster with its own addresses, and nobody else.
// URLs that are spelled alike are paired first, so that a dead peer's name need not resolve.
absl::StatusOr<MemberId> find_self(const ServeOptions& options, Members actual,
                                   discovery::Resolver& resolver) {
  const size_t size = actual.size();
  Members named = options.founders;
  MemberId self;
  std::string lookup_error;
  for (const bool resolve : {false, true}) {
    std::erase_if(actual, [&](const model::Member& member) {
      const auto match = std::ranges::find_if(named, [&](const model::Member& each) {
        if (!resolve) return each.peer_urls == member.peer_urls;
        const absl::StatusOr<bool> same = resolver.same_urls(each.peer_urls, member.peer_urls);
        if (!same.ok()) lookup_error = " (" + base::error_text(same.status()) + ")";
        return same.value_or(false);
      });
      if (match == named.end()) return false;
      if (match->name == options.name) self = member.id;
      named.erase(match);
      return true;
    });
  }
  const std::string rule = "--initial-cluster has to name exactly the members of the cluster: ";
  if (!actual.empty()) {
    return absl::InvalidArgumentError(rule + "it lacks the one at " +
                                      absl::StrJoin(actual.front().peer_urls, ",") + lookup_error);
  }
  if (self == MemberId()) {
    return absl::NotFoundError(
        "this member is not in the cluster: add it first, with `etcdctl member add " +
        options.name + " --peer-urls=" + options.peer_urls.front() + "`");
  }
  if (named.empty()) return self;
  return absl::InvalidArgumentError(rule + "it has " + std::to_string(options.founders.size()) +
                                    ", and there are " + std::to_string(size));
}

// The identity according to one peer's report, which none of `all` may know as started.
absl::StatusOr<backends::Identity> identity_in(const PeerReport& report,
                                               const std::vector<PeerReport>& all,
                                               const ServeOptions& options,
                                               discovery::Resolver& resolver) {
  const absl::StatusOr<MemberId> id = find_self(options, report.members, resolver);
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

// The first member of a cluster that has grown since, as kubeadm's do, has no peer in its flags.
// But running peers dial it ten times a second. A server for this machine alone does not wait.
absl::Status check_not_dialled(const ServeOptions& options, const Peers& server, MemberId self) {
  const auto is_local = [](const std::string& url) {
    const std::optional<base::HttpTarget> target = peer::parse_url(url);
    return !target || target->host == "localhost" || target->host == "127.0.0.1";
  };
  if (std::ranges::all_of(options.peer_urls, is_local)) return absl::OkStatus();
  if (!server.listen_error().empty()) return base::to_status(server.listen_error());
  cluster::Waiter().rest(kDialWait);
  const MemberId dialled = server.dialled_as();
  if (dialled == MemberId()) return absl::OkStatus();
  if (dialled == self) return native::lost_data_error(self);
  return absl::FailedPreconditionError(
      "a running cluster has member " + base::hex_id(dialled.value()) +
      " at this peer URL: join it with --initial-cluster-state=existing and all its members in "
      "--initial-cluster");
}

}  // namespace

absl::Status await_bootstrap(const ServeOptions& options, const Runtime& runtime,
                             const Peers& server) {
  const native::Metadata own = native::found(native_options(options), runtime.digests).metadata;
  if (options.founders.size() < 2) return check_not_dialled(options, server, own.member);
  if (!server.listen_error().empty()) return base::to_status(server.listen_error());
  InitialPeers peers(options, runtime);
  if (!peers.status().ok()) return peers.status();
  for (;;) {
    PeerReports& fetched = peers.fetch();
    absl::Status status =
        native::check_bootstrap({own.cluster, own.member}, options.peer_urls, fetched.reports);
    if (status.ok()) return peers.versions(own.cluster).status();
    if (!absl::IsUnavailable(status)) return status;
    for (const PeerReport& report : fetched.reports) {
      if (report.members.empty() || report.cluster == own.cluster) continue;
      fetched.errors.push_back("cluster ID mismatch: a peer is in cluster " +
                               base::hex_id(report.cluster.value()) +
                               "; compare --initial-cluster and --initial-cluster-token, or join "
                               "with --initial-cluster-state=existing");
    }
    peers.wait(base::error_text(status));
  }
}

absl::StatusOr<backends::Identity> find_place(const ServeOptions& options, const Runtime& runtime) {
  const std::string no_info = "cannot fetch cluster info from peer urls: ";
  if (options.founders.size() < 2)
    return absl::InvalidArgumentError(no_info + "--initial-cluster names nobody else");
  InitialPeers peers(options, runtime);
  if (!peers.status().ok()) return peers.status();
  const base::MonotonicTime deadline = runtime.clock.now() + kJoinTimeout;
  std::vector<PeerReport> reports;
  for (;;) {
    const PeerReports& fetched = peers.fetch();
    reports = fetched.reports;
    std::erase_if(reports, [](const PeerReport& report) { return report.members.empty(); });
    if (!reports.empty()) break;
    if (runtime.clock.now() >= deadline)
      return absl::UnavailableError(no_info + absl::StrJoin(fetched.errors, "; "));
    peers.wait("no peer has sent its member list");
  }
  // A peer that lags may not know of this member yet, or still lists its predecessor.
  discovery::Resolver resolver(runtime.logger);
  absl::StatusOr<backends::Identity> self;
  for (size_t i = 0; i < reports.size() && !self.ok(); ++i)
    self = identity_in(reports[i], reports, options, resolver);
  const ClusterId cluster = self.ok() ? self->cluster : reports.front().cluster;
  const auto versions = peers.versions(cluster);
  if (!versions.ok()) return versions.status();
  if (!self.ok() || cluster::may_join(peers.is_downgrading(cluster), *versions)) return self;
  return absl::FailedPreconditionError("incompatible with current running cluster");
}

}  // namespace keelson::main
