// The operator's view of encryption at rest: key status, verification and DEK seed rotation.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "api/base/done.h"
#include "api/base/ids.h"

namespace keelson::model {

struct EncryptionReport {
  // Each value has its own data encryption key (DEK), derived from a DEK seed. The seed is wrapped
  // by a key encryption key (KEK) from the configuration.
  struct Seed {
    uint64_t id = 0;
    std::string key;         // the ID of its primary KEK
    int64_t created_ms = 0;  // since the Unix epoch
    bool writes = false;     // new values are encrypted with it
    int64_t values = 0, bytes = 0;
  };
  std::vector<Seed> seeds;
  int64_t plain_values = 0, plain_bytes = 0;
  int64_t exposed_values = 0;  // those of plain_values that should be encrypted
  // The last checkpoint's revision. The counts cover all uncompacted revisions up to it.
  Revision revision = 0;
  // All stored data, including the log, matches the configuration.
  bool matches_config = false;
  bool enabled = false;        // the server has a configuration; without one, nothing matches
  std::string pending_reason;  // what has to happen before the data matches; "" if nothing
  std::string warning;         // why the configuration is not fully applied, and any KMS outage
};

// Thread-safe. `done` runs on a background thread, or before the call returns if the request is
// rejected. Error messages are written for the operator.
class Encryption {
 public:
  virtual ~Encryption() = default;
  // Decrypts and counts every value of the last checkpoint. Fails if one cannot be decrypted.
  virtual void report(base::Done<absl::StatusOr<EncryptionReport>> done) = 0;
  // Fails unless a restart with the current configuration file could read all data. The report
  // also counts the writes in the log.
  virtual void verify(base::Done<absl::StatusOr<EncryptionReport>> done) = 0;
  // Replaces the DEK seeds. New values use the new seeds immediately; stored values are
  // re-encrypted in the background.
  virtual void rotate(base::Done<absl::Status> done) = 0;
};

}  // namespace keelson::model
