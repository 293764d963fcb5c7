// The JSON files of a timeline. See docs/formats/backups.md. The functions block on the
// destination and are thread-safe. Readers fail with NotFound or DataLoss, naming the file, with
// FailedPrecondition for a file of a newer release, or with the destination's error.
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "backends/storage/crypt/keys/keyring.h"
#include "backends/transfer/backup/format/layout.h"
#include "backends/transfer/objects/object_store.h"

namespace keelson::backup {

// Identifies the changes of one revision, so that a member can tell whether a timeline holds its
// own history.
struct RevisionDigest {
  std::string sha256;  // in hex
  // False if a key is encrypted: a digest of a value would allow guessing it.
  bool with_values = true;
};

// The timeline that a store was on, or was restored or copied from, before it started a new one.
struct Parent {
  std::string timeline;
  uint64_t heartbeats = 0;  // of its head at that moment; more mean that it was continued as well
  Revision revision = 0;    // both histories are known to be equal up to this one
  bool renamed = false;     // the store is a copy that runs under another member name
};

// Times that passed on the clock but not for any writer: none was running, or the clock jumped.
struct TimeGap {
  absl::Time from, to;

  bool contains(absl::Time time) const { return from < time && time < to; }
};

// The file that a writer replaces at every interval: how far the timeline reaches, and who extends
// it.
struct Head {
  Revision revision = 0;  // the last archived one
  RevisionDigest digest;  // of that revision
  Index index;            // the writer had applied this log entry
  absl::Time time;        // every change up to this time is archived
  // No change after this revision is missing, so a full backup at or after it is needed.
  Revision chain_start = 0;
  std::optional<SegmentName> segment;  // the last one
  std::string auth;                    // AuthState::mark of the last archived users and roles
  Index auth_index;                    // and its index
  uint64_t heartbeats = 0;             // how often a writer has archived everything it had
  std::string writer_id;               // of the process; "" after a clean shutdown
  MemberId writer_member;
  std::string writer_name;
  // A checksum of the writer's Raft term, leader and members; "" on other backends. It and the
  // following fields have their defaults in a head that release 11f7a95 wrote.
  std::string raft_state;
  absl::Duration interval = absl::Seconds(5);  // between the heartbeats of the writer
  absl::Time created = absl::InfiniteFuture();
  std::optional<Parent> parent;
  // Its store had two timelines with one parent, and has gone on in that one.
  std::string merged_into;
  std::vector<TimeGap> time_gaps;  // ascending
  // A file is lost, so no full backup up to this time leads to the head.
  absl::Time broken_at = absl::InfinitePast();
  bool encrypted = false;  // the writer encrypts values; releases before 0.7.0 do not say

  // Merges the oldest gaps if there are many, which overstates them.
  void add_time_gap(const TimeGap& gap);
  // The next change is dated after this, even if another member's clock is behind.
  absl::Time latest_time() const { return segment ? std::max(time, segment->time) : time; }
};
absl::StatusOr<Head> read_head(objects::ObjectStore& objects, const std::string& timeline);
absl::Status write_head(objects::ObjectStore& objects, const std::string& timeline,
                        const Head& head);

// A timeline has a file for the location of each store that is known to hold its history. A copy of
// such a store has another location. See Options::location.
absl::StatusOr<bool> has_writer(objects::ObjectStore& objects, const std::string& timeline,
                                const std::string& location);
absl::Status add_writer(objects::ObjectStore& objects, const std::string& timeline,
                        const std::string& location, const std::string& member_name,
                        const std::string& place);
// Whether one of those stores had this location, or was at this place. See Options::place.
absl::StatusOr<bool> was_written_from(objects::ObjectStore& objects, const std::string& timeline,
                                      const std::string& location, const std::string& place);
absl::StatusOr<std::vector<std::string>> list_writer_files(objects::ObjectStore& objects,
                                                           const std::string& timeline);

// Writes that another timeline has, and that the store of this one lacks.
struct MissingWrites {
  std::string timeline;
  Revision revision = 0;  // its newest restore point when that was noticed
  absl::Time time;
  uint64_t heartbeats = 0;  // of its head then
  absl::Time warn_from;     // until then, a store elsewhere may prove to be writing it
};
// Empty if the timeline has no such file.
absl::StatusOr<std::vector<MissingWrites>> read_missing_writes(objects::ObjectStore& objects,
                                                               const std::string& timeline);
absl::Status write_missing_writes(objects::ObjectStore& objects, const std::string& timeline,
                                  const std::vector<MissingWrites>& missing);

// One entry per DEK seed: the IDs of the KEKs of which any one decrypts it.
using NeededKeys = std::vector<std::vector<std::string>>;
NeededKeys needed_keys(const crypt::Keyring& keyring);

struct Manifest {
  uint64_t size = 0;   // of the snapshot, in bytes
  std::string sha256;  // of the whole file, in hex
  NeededKeys keys;
  std::string encryption;  // see encryption_mark()
  // The segments up to this time were archived before the snapshot was taken.
  absl::Time after_segments = absl::InfinitePast();
};
// Changes when other resources are encrypted, or another KEK encrypts them.
std::string encryption_mark(const crypt::Keyring& keyring);
absl::StatusOr<Manifest> read_manifest(objects::ObjectStore& objects, const std::string& path);
// DataLoss unless the snapshot at `path` has the size that its manifest says.
absl::Status check_size(const std::string& path, uint64_t size, const Manifest& manifest);
absl::Status write_manifest(objects::ObjectStore& objects, const std::string& path,
                            const Manifest& manifest);

// Reads a whole file. DataLoss if it has more than `max_bytes`.
absl::StatusOr<std::string> read_object(objects::ObjectStore& objects, const std::string& path,
                                        size_t max_bytes);
// Writes a file and reads it back. DataLoss if it differs.
absl::Status write_verified(objects::ObjectStore& objects, const std::string& path,
                            std::string_view bytes);

absl::Status missing_file(const std::string& path);
absl::Status damaged_file(const std::string& path, const std::string& detail);
// Whether `status` is one of these two, rather than a failure of the destination.
bool is_missing_or_damaged(const absl::Status& status);
// Likewise, and also if permission is denied or the disk reports an I/O error.
bool is_unreadable(const absl::Status& status);
// Likewise, and also for a file of a newer release. It must not stop the use of other timelines.
bool is_unusable(const absl::Status& status);

}  // namespace keelson::backup
