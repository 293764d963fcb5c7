// One store into another, revisions kept: read, written, read back, compared, and only then whole.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "backends/contract/revision_bump.h"
#include "backends/native/startup/seed.h"
#include "backends/places/endpoint.h"
#include "backends/storage/crypt/keys/key_manager.h"
#include "cli/migrate/parts.h"
#include "cli/migrate/source.h"
#include "cli/migrate/state.h"

namespace keelson::migrate {

struct Options {
  Endpoint from, to;
  bool skip_hash_check = false;  // of a database file without its digest
  std::string wal_dir;           // of a data directory to read; "": inside
  bool while_in_use = false;     // of kine's table or a server: later writes may be missing
  std::string postgres_schema = "keelson";  // of Keelson's tables, at both ends
  native::SeedMember member;                // of a new data directory
  EtcdAccess access;                        // to a running server
  // Decrypts an encrypted source. The copy is encrypted like the source, or else as this says.
  crypt::KeyManagerOptions encryption;
  bool decrypt = false;  // the copy is plaintext instead
  int64_t bump_revision = 0;
  bool bump_by_clock = false;  // instead of `bump_revision`; see backends::bump_for_restore()
  bool mark_compacted = false;
  bool disable_auth = false;  // in the destination; users and roles are kept
  int64_t max_bytes = 0;  // of memory, 0: any; source and destination are held one after the other
  std::string temp_directory;  // for the values that do not fit; "": none
};

// What was done, or as far as it came.
struct Report {
  Fingerprint source, destination;
  bool encrypted = false;          // the destination
  std::vector<std::string> notes;  // sentences on what the operator should know
};

// Returns an empty state within the memory limit of `options`.
std::unique_ptr<State> make_state(const Options& options, const Parts& parts,
                                  const ProgressFn& progress, bool leaderless,
                                  Phase phase = Phase::kRead);

// Runs on the calling thread. OK means that the destination is complete and equal to the source;
// after an error it is unchanged or, once writing has begun, marked as unfinished. Messages may
// contain the endpoints: the caller masks passwords.
absl::Status migrate(const Options& options, const Parts& parts, const ProgressFn& progress,
                     Report& out);

// Likewise from `source` instead of options.from.
absl::Status migrate(std::unique_ptr<Source> source, const Options& options, const Parts& parts,
                     const ProgressFn& progress, Report& out);

// Reads options.from.
absl::StatusOr<std::unique_ptr<State>> read_store(const Options& options, const Parts& parts,
                                                  const ProgressFn& progress);

}  // namespace keelson::migrate
