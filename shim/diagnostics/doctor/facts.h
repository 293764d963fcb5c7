// What `keelson doctor` observes on one member. collector.h gathers it, and checks.h judges it.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "api/base/backend.h"
#include "api/base/clock.h"
#include "api/model/backup.h"
#include "api/model/cluster.h"
#include "api/model/prefix_quotas.h"
#include "api/model/store.h"
#include "backends/mysql/server_settings.h"
#include "backends/postgres/server_settings.h"
#include "shim/cluster/data_comparison.h"
#include "shim/diagnostics/certificates.h"
#include "shim/diagnostics/doctor_report.h"
#include "shim/diagnostics/latency.h"

namespace keelson::diagnostics {

// From the server's flags. A limit of 0 means none.
struct MemberSettings {
  std::string name;
  base::Backend backend = base::Backend::kNative;
  base::Duration election_timeout = std::chrono::seconds(1);
  int64_t quota_bytes = 0, memory_limit_bytes = 0;
  size_t max_request_bytes = 0;
  bool unsafe_no_fsync = false;
  bool session_state = true;  // PostgreSQL: --backend-listen
  // What automatic compaction retains. It is off if both are 0.
  base::Duration compaction_period{0};
  int64_t compaction_revisions = 0;
  std::vector<Finding> config_findings = {};  // the warnings about the configuration at startup
};

// The response of a peer to a new connection.
struct PeerProbe {
  base::Duration round_trip{0};
  std::optional<base::Duration> clock_ahead = std::nullopt;  // negative if it is behind
  std::string etcd_version = {};                             // "" if unknown
};

struct PeerFacts {
  model::Member member;
  bool connected = false;  // this member receives its Raft messages
  absl::StatusOr<PeerProbe> probe = absl::UnknownError("not probed");
  std::optional<uint64_t> lag = std::nullopt;  // committed entries it lacks; known to the leader
  bool disk_blocked = false;                   // it reports a full or stalled disk
};

struct DiskFacts {
  std::string directory;
  bool holds_checkpoint = true;  // false for a dedicated WAL directory
  absl::StatusOr<uint64_t> free_bytes;
};

struct EncryptionFacts {
  bool configured = false;
  bool config_rejected = false, kms_failing = false, reencryption_pending = false;
  std::string warning;  // see crypt::KeyManager::warning()
  // Live Secrets, and those of them that neither Keelson nor kube-apiserver encrypts.
  int64_t secrets = 0, plaintext_secrets = 0;
  absl::Status secrets_error;
};

struct Facts {
  MemberSettings settings;
  int64_t now_seconds = 0;  // since the Unix epoch

  MemberId self;
  model::StoreStatus status;
  absl::Status linearizable_read;
  std::vector<model::Member> members;             // including this one
  std::vector<PeerFacts> peers;                   // Raft only
  std::vector<cluster::PeerVerdict> comparisons;  // with the reachable peers, if asked for
  int64_t differing_peers = 0;                    // keelson_peers_with_different_data

  base::Duration since_compaction{0};  // or since the start, if that was later
  Latencies commits;
  int64_t memory_bytes = 0;  // keelson_memory_data_bytes
  int64_t file_bytes = 0;    // of the checkpoint
  bool disk_full = false, disk_stalled = false;
  std::vector<DiskFacts> disks;
  std::optional<absl::StatusOr<postgres::ServerSettings>> postgres;
  std::optional<absl::StatusOr<mysql::ServerSettings>> mysql;
  int64_t other_primaries = 0;  // keelson_sql_other_primaries

  std::vector<CertificateStatus> certificates;
  model::BackupStatus backups;
  model::QuotaStatus quotas;
  EncryptionFacts encryption;
};

}  // namespace keelson::diagnostics
