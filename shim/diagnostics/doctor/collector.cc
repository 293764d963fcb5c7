#include "shim/diagnostics/doctor/collector.h"

#include <algorithm>
#include <chrono>
#include <set>
#include <utility>

#include "api/base/status.h"
#include "api/kubernetes/envelope.h"
#include "api/kubernetes/keys.h"
#include "backends/contract/key_scan.h"
#include "backends/mysql/mysql_database.h"
#include "shim/cluster/data_check.h"
#include "shim/cluster/startup_client.h"
#include "shim/diagnostics/doctor/peer_probe.h"

namespace keelson::diagnostics {

namespace {

constexpr base::Duration kCommitWindow = std::chrono::minutes(5);
constexpr base::Duration kStoreTimeout = std::chrono::seconds(5);
constexpr base::Duration kDatabaseTimeout = std::chrono::seconds(8);
constexpr base::Duration kHashTimeout = std::chrono::seconds(30);
constexpr size_t kMaxQuotaFindings = 10;

absl::Status count_secrets(const backends::CheckpointSource& source, backends::InterruptCheck check,
                           std::string_view path, const crypt::Keys& keys, EncryptionFacts& out) {
  using Next = backends::KeyVersions::Next;
  absl::Status read;
  const auto count = [&](const model::Record& record, bool) {
    if (record.tombstone()) return Next::kNextKey;
    ++out.secrets;
    if (keys.seed_for(record.key()) != crypt::SeedId()) return Next::kNextKey;
    const auto whole = backends::key_versions(source).with_value(record);
    read = whole.status();
    if (whole.ok() && !(*whole)->value().starts_with(kubernetes::kEncryptedPrefix))
      ++out.plaintext_secrets;
    return whole.ok() ? Next::kNextKey : Next::kStop;
  };
  KEELSON_RETURN_IF_ERROR(backends::scan_versions(source, check, path, count));
  return read;
}

}  // namespace

Collector::Collector(CollectorOptions options, const MemberDeps& deps,
                     const ResourceMetrics& resources, CertificateMonitor& certificates)
    : options_(std::move(options)),
      deps_(deps),
      resources_(resources),
      certificates_(certificates),
      commits_(deps.runtime.metrics, deps.runtime.clock, {base::Vital::kLogSyncLatency},
               kCommitWindow) {
  commits_.sample();
}

void Collector::sample() {
  commits_.sample();
  time_since_compaction();
}

base::Duration Collector::time_since_compaction() {
  const base::Lock lock(mutex_);
  const Revision revision = deps_.store.status().compact_revision;
  const base::MonotonicTime now = deps_.runtime.clock.now();
  if (std::exchange(compact_revision_, revision) != revision) compacted_at_ = now;
  return now - compacted_at_;
}

Facts Collector::collect(const DoctorOptions& asked) {
  const base::Runtime& runtime = deps_.runtime;
  Facts facts;
  facts.settings = options_.settings;
  facts.self = deps_.cluster.local_id();
  facts.linearizable_read = linearizable_read();
  facts.members = deps_.cluster.members();
  std::ranges::stable_sort(facts.members, {}, &model::Member::name);
  if (deps_.log.raft_membership() != nullptr) collect_peers(facts);
  if (asked.compare_data && facts.linearizable_read.ok()) compare_data(facts);
  if (!options_.postgres_url.empty()) {
    facts.postgres =
        postgres::read_server_settings(options_.postgres_url, runtime.threads, kDatabaseTimeout);
  }
  if (options_.mysql)
    facts.mysql = mysql::read_server_settings(*options_.mysql, runtime.threads, kDatabaseTimeout);
  facts.status = deps_.store.status();
  facts.since_compaction = time_since_compaction();
  facts.commits = commits_.recent();
  facts.memory_bytes = runtime.metrics.value({base::Vital::kDataMemoryBytes});
  facts.other_primaries = runtime.metrics.value({base::Vital::kOtherPrimaries});
  facts.differing_peers = runtime.metrics.value({base::Vital::kDifferingPeers});
  collect_disks(facts);
  facts.certificates = certificates_.refresh();
  facts.backups = deps_.backups.status();
  facts.quotas = deps_.quotas.status(kMaxQuotaFindings);
  collect_encryption(facts.encryption);
  facts.now_seconds =
      std::chrono::duration_cast<std::chrono::seconds>(runtime.clock.wall().since_epoch).count();
  return facts;
}

absl::Status Collector::linearizable_read() {
  const std::optional<model::Error> error = waiter_.get<model::Error>(
      kStoreTimeout, [this](auto done) { deps_.store.read_barrier(std::move(done)); });
  if (error == model::Error::kNone) return absl::OkStatus();
  return absl::UnavailableError(
      std::string(model::text_of(error.value_or(model::Error::kTimeout))));
}

void Collector::collect_peers(Facts& facts) {
  for (const model::Member& member : facts.members) {
    if (member.id != facts.self) facts.peers.push_back({member});
  }
  // Read before the probes, so that entries in flight do not count as lag.
  const uint64_t committed = deps_.log.status().committed.value();
  probe_peers(options_.peers, deps_.log.identity(), deps_.runtime, waiter_, facts.peers);
  const std::optional<backends::MembersView> view = waiter_.get<backends::MembersView>(
      kStoreTimeout,
      [this](auto done) { deps_.log.raft_membership()->view_members(std::move(done)); });
  for (PeerFacts& peer : facts.peers) {
    // If this member's Raft loop hangs, the probe is all that is known.
    peer.connected = view ? view->heard_since.contains(peer.member.id) : peer.probe.ok();
    if (!view || !view->leads) continue;
    if (const auto match = view->matches.find(peer.member.id); match != view->matches.end())
      peer.lag = committed - std::min(committed, match->second.value());
  }
}

// Peers that cannot be reached have their own finding, and would only cost time.
void Collector::compare_data(Facts& facts) {
  std::vector<model::Member> reachable;
  for (const PeerFacts& peer : facts.peers) {
    if (peer.connected && peer.probe.ok()) reachable.push_back(peer.member);
  }
  if (reachable.empty()) return;
  cluster::StartupClient client(options_.peers, deps_.runtime);
  if (!client.status().ok()) return;
  const cluster::PeerCalls calls{cluster::always_with(client.client()), waiter_,
                                 deps_.cluster.cluster_id(), kStoreTimeout, kHashTimeout};
  facts.comparisons = cluster::compare_with_peers(deps_.store, calls, reachable);
}

void Collector::collect_disks(Facts& facts) const {
  const backends::LogStatus log = deps_.log.status();
  facts.file_bytes = log.db_size;
  facts.disk_full = log.disk_full;
  facts.disk_stalled = log.disk_stalled;
  for (const std::string* directory : {&options_.data_dir, &options_.wal_dir}) {
    if (directory->empty()) continue;
    facts.disks.push_back(
        {*directory, directory == &options_.data_dir, deps_.runtime.files.free_bytes(*directory)});
  }
}

void Collector::collect_encryption(EncryptionFacts& out) const {
  const crypt::KeyManager& manager = deps_.key_manager;
  out.configured = manager.configured();
  if (out.configured) {
    const base::Registry& metrics = deps_.runtime.metrics;
    out.config_rejected = metrics.value({base::Vital::kEncryptionConfigRefused}) > 0;
    out.kms_failing = metrics.value({base::Vital::kFailingKmsPlugins}) > 0;
    out.reencryption_pending = manager.reencryption_pending();
    out.warning = manager.warning();
  }
  const std::shared_ptr<const crypt::Keys> keys = manager.keys();
  // The metrics know where the Secrets are, which saves reading every key.
  std::set<std::string> paths = {"/registry/secrets/"};
  for (const std::string& path : resources_.paths()) {
    if (kubernetes::resource_name(path).ends_with("secrets") && path.ends_with("/secrets/"))
      paths.insert(path);
  }
  out.secrets_error = deps_.state.read_state([&](const auto& source, auto check) {
    for (const std::string& path : paths)
      KEELSON_RETURN_IF_ERROR(count_secrets(source, check, path, *keys, out));
    return absl::OkStatus();
  });
}

}  // namespace keelson::diagnostics
