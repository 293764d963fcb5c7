#include "shim/main/care.h"

#include <unistd.h>

#include <string>
#include <utility>
#include <vector>

namespace keelson::main {

namespace {

cluster::AskHashes ask_hashes(Peers* peers) {
  return [peers](Revision revision, base::Done<std::vector<cluster::MemberHash>> done) {
    if (peers == nullptr) return std::move(done)({});
    peers->ask_hashes(revision, std::move(done));
  };
}

cluster::AskVersions ask_versions(Peers* peers, model::Cluster& cluster) {
  return [peers, &cluster](base::Done<std::vector<cluster::MemberVersion>> done) {
    if (peers == nullptr) return std::move(done)({cluster::own_version(cluster)});
    peers->ask_versions(std::move(done));
  };
}

// Without other members there is nothing to compare with.
CheckOptions useful_checks(const ServeOptions& options, const Peers* peers, base::Logger& logger) {
  CheckOptions out = options.checks;
  if (peers != nullptr) return out;
  if (out.data_every.count() > 0 || out.compactions_every.count() > 0) {
    KEELSON_LOG(logger, kWarn, "data is compared with that of other members: not with this backend",
                {"backend", options.backend});
  }
  out.data_every = out.compactions_every = base::Duration::zero();
  return out;
}

}  // namespace

Care::Care(const ServeOptions& options, const Runtime& runtime, store::RunningStore& store,
           Peers* peers)
    : runtime_(runtime),
      checks_(useful_checks(options, peers, runtime.logger)),
      cluster_(store.cluster()),
      hashes_({store.store(), store.cluster(), ask_hashes(peers), waiter_, runtime.logger,
               options.request_timeout()}),
      versions_({store.store(), store.cluster(), ask_versions(peers, store.cluster()), waiter_,
                 runtime.logger, options.request_timeout()}),
      rounds_({{cluster::VersionWatch::kEvery, [this] { look_at_version(); }},
               {checks_.downgrade_every, [this] { versions_.end_downgrade(); }},
               {checks_.data_every, [this] { hashes_.newest(); }},
               {checks_.compactions_every, [this] { hashes_.compactions(); }}},
              waiter_, runtime.clock, runtime.threads) {}

// A snapshot or the log may bring a version that the start did not see.
void Care::look_at_version() {
  const std::string wrong = cluster::too_old_for(cluster_.cluster_version());
  if (!wrong.empty()) {
    KEELSON_LOG(runtime_.logger, kFatal, "this server must not be in the cluster",
                {"error", wrong});
    _exit(1);
  }
  versions_.agree();
}

}  // namespace keelson::main
