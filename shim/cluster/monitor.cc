#include "shim/cluster/monitor.h"

#include <cstdlib>
#include <functional>
#include <utility>
#include <vector>

#include "api/base/status.h"

namespace keelson::cluster {

namespace {

AskHashes fetch_hashes(PeerServer* peers) {
  return [peers](Revision revision, base::Done<std::vector<MemberHash>> done) {
    if (peers == nullptr) return std::move(done)({});
    peers->fetch_hashes(revision, std::move(done));
  };
}

AskVersions fetch_versions(PeerServer* peers, model::Cluster& cluster) {
  return [peers, &cluster](base::Done<std::vector<MemberVersion>> done) {
    if (peers == nullptr) return std::move(done)({own_version(cluster)});
    peers->fetch_versions(std::move(done));
  };
}

}  // namespace

Monitor::Monitor(const Options& options, const base::Runtime& runtime, store::RunningStore& store,
                 PeerServer* peers, model::EventSink& watches)
    : runtime_(runtime),
      cluster_(store.cluster()),
      hashes_({store.store(), store.cluster(), fetch_hashes(peers), waiter_, runtime.logger,
               runtime.clock, options.request_timeout()}),
      versions_({store.store(), store.cluster(), fetch_versions(peers, store.cluster()), waiter_,
                 runtime.logger, options.request_timeout(), options.checks.upgrade_version}),
      rounds_({{VersionWatch::kEvery, [this] { check_version(); }},
               {options.checks.downgrade_every, [this] { versions_.end_downgrade(); }},
               {options.checks.data_every, [this] { hashes_.newest(); }},
               {options.checks.compactions_every, [this] { hashes_.compactions(); }}},
              waiter_, runtime.clock, runtime.threads) {
  if (peers == nullptr) return;
  const auto set_differs = [&store, &watches](bool differs) {
    store.set_differs_from_quorum(differs);
    watches.on_leader(!differs);
  };
  data_check_.emplace(
      options, runtime,
      DataCheck::Dependencies{store.store(), store.cluster(),
                              std::bind_front(&PeerServer::with_client, peers), set_differs});
}

absl::Status Monitor::compare_at_start() {
  return data_check_ ? data_check_->compare_at_start() : absl::OkStatus();
}

// A snapshot or the log may bring a version that the start did not see.
void Monitor::check_version() {
  if (absl::Status status = check_cluster_version(cluster_.cluster_version()); !status.ok()) {
    KEELSON_LOG(runtime_.logger, kFatal, "this server is too old for the cluster; upgrade it",
                {"error", base::error_text(status)});
    std::_Exit(1);
  }
  versions_.agree();
}

}  // namespace keelson::cluster
