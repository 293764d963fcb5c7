// Encryption at rest (backends/storage/crypt) for the native log. Entries are encrypted when they
// are written to the WAL and decrypted on replay. When the keys change, stored data is
// re-encrypted:
//
//   1. The log starts a new WAL segment with an empty entry, which is proposed again until
//      it is committed.
//   2. The checkpoint thread saves a checkpoint that includes that entry.
//   3. All earlier segments are released and removed.
//
// After a crash, re-encryption starts over.
#pragma once

#include <atomic>
#include <memory>
#include <span>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "backends/native/startup/directory.h"
#include "backends/storage/crypt/keys/key_manager.h"
#include "backends/storage/crypt/keys/keyring_store.h"
#include "raft/core/types.h"
#include "raft/wal/recovery.h"

namespace keelson::native {

// The keyring, and the files that it protects. `directory` outlives it; only its paths are used.
class DirectoryKeyring final : public crypt::KeyringFile {
 public:
  DirectoryKeyring(base::FileSystem& files, const Directory& directory)
      : KeyringFile(files, directory.keyring_file()), files_(files), directory_(directory) {}
  absl::Status scan(std::shared_ptr<const crypt::Keys> keys, crypt::ScanDepth depth,
                    crypt::ScanResult& out) override;
  // Removes the copies of torn segments, which re-encryption does not reach.
  absl::Status remove_broken_segments();

  void set_database_damaged(bool damaged) { database_damaged_ = damaged; }

 private:
  absl::Status read_initial(crypt::Keyring& out) override;
  absl::Status count_rows(const std::shared_ptr<const crypt::Keys>& keys, Index& index,
                          crypt::ScanResult& out);
  absl::Status count_entries(const crypt::Keys& keys, Index after, crypt::ScanResult& out);

  base::FileSystem& files_;
  const Directory& directory_;
  std::atomic<bool> database_damaged_{false};
};

class LogEncryption {
 public:
  // Without a key manager (null), nothing is encrypted or decrypted.
  LogEncryption(crypt::KeyManager* key_manager, base::FileSystem& files, const Directory& directory)
      : key_manager_(key_manager), keyring_(files, directory) {}

  // Loads the keyring, on the starting thread, before anything is decrypted. With `read_only` the
  // keyring file is not modified.
  absl::Status start(bool read_only);
  // The same without a look at the database file, which is about to be replaced.
  absl::Status start_for_repair();
  // Decrypts or checks an entry as stored, and makes it the owner of its data. Thread-safe.
  absl::Status to_plaintext(core::Entry& entry) const;
  // The current keys; never null. Thread-safe.
  std::shared_ptr<const crypt::Keys> keys() const;

  // Encrypts the entries that name a protected key. Their data then points into this object until
  // the next call. Only for WalStorage.
  void encrypt(std::span<core::Entry> entries);
  absl::Status decrypt(const wal::EntryPlace& place, std::string_view envelope,
                       std::string& out) const;
  // Fails if a plaintext entry should have been encrypted, and so must not be replayed.
  absl::Status check_plaintext(const wal::EntryPlace& place, std::string_view data) const;

  enum class Step : uint8_t { kNone, kEndSegment, kCommitEntry, kCheckpoint, kRemoveSegments };
  // The next step of re-encryption. `oldest` is the first index that a segment on disk may hold.
  // After an error, call it again to retry. Checkpoint thread only.
  absl::StatusOr<Step> next_step(Index applied, Index oldest);
  // Reports, from any thread, that kEndSegment is done. `first` starts the new segment.
  void on_segment_started(Index first) {
    uint64_t none = 0;  // a repeated request must not move the goal past a saved checkpoint
    segment_start_.compare_exchange_strong(none, first.value());
  }
  // The entry that kCommitEntry waits for. Thread-safe.
  Index segment_start() const { return Index(segment_start_); }
  // See crypt::KeyManager::report_progress(). REQUIRES: configured().
  void report_progress(std::string progress) { key_manager_->report_progress(std::move(progress)); }
  // Reports that kCheckpoint is done.
  void on_checkpoint_saved() { checkpoint_saved_ = true; }
  // While true, a checkpoint releases all earlier segments, even those normally retained.
  bool reencrypting() const { return reencrypting_; }
  // Whether there is an encryption configuration.
  bool configured() const { return key_manager_ != nullptr && key_manager_->configured(); }

 private:
  absl::Status open_keys(bool read_only);
  Step scrub();

  crypt::KeyManager* const key_manager_;
  DirectoryKeyring keyring_;
  std::string envelopes_;  // of encrypt()
  // Checkpoint thread only, except for the atomics.
  std::shared_ptr<const crypt::Keys> target_;     // the keys that data is being re-encrypted with
  std::shared_ptr<const crypt::Keys> scrubbing_;  // the keys when scrub() asked for a checkpoint
  bool checkpoint_saved_ = false;
  std::atomic<bool> reencrypting_{false};
  std::atomic<uint64_t> segment_start_{0};
  bool started_ = false;
};

}  // namespace keelson::native
