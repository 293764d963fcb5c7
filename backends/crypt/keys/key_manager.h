// Keeps the keys in step with the configuration's file, which an operator changes while the server
// runs. A bad file leaves the keys in force as they are, and is complained of.
#pragma once

#include <atomic>
#include <condition_variable>
#include <memory>
#include <string>

#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"
#include "api/base/clock.h"
#include "api/base/digest.h"
#include "api/base/file.h"
#include "api/base/log.h"
#include "api/base/metrics.h"
#include "api/base/mutex.h"
#include "api/base/threads.h"
#include "backends/crypt/keys/keyring_store.h"
#include "backends/crypt/keys/keys.h"
#include "backends/crypt/keys/reconcile.h"
#include "backends/crypt/kms/kms_monitor.h"

namespace keelson::crypt {

struct KeeperOptions {
  std::string file;                          // "": nothing is protected
  std::string storage_prefix = "/registry";  // --etcd-prefix of the API server
  base::Duration look = std::chrono::seconds(5);
  base::Duration kms_pause = std::chrono::seconds(2);  // between looks for a plugin that is away
};

// All outlive the keeper.
struct KeeperParts {
  base::FileSystem& files;
  base::Digests& digests;
  base::Clock& clock;
  base::Logger& logger;
  base::Registry& metrics;
  KmsLine* kms = nullptr;  // without it a configuration with KMS plugins is refused
};

// The stored keyring and data, as `status` or `verify` found them.
struct Survey {
  std::shared_ptr<const Keys> keys = std::make_shared<const Keys>();
  Tally tally;
  bool conforms = false;
  std::string complaint;
};

// All but open(), start(), stop() and look() are for any thread.
class Keeper {
 public:
  Keeper(KeeperOptions options, KeeperParts parts);
  ~Keeper() { stop(); }

  // Called by the log as soon as it can read and write `store`, and before it reads anything else.
  // "" or why the server must not start: a fault of the file, or sealed data whose key it does not
  // have. Waits for an absent or unhealthy KMS plugin unless other keys suffice. `store` outlives
  // stop().
  std::string open(SeedStore& store);
  // In place of open(), to read only: the store stays as it is, and plugins only decrypt.
  std::string open_to_read(SeedStore& store);
  // Whether there is a file to follow.
  bool configured() const { return !options_.file.empty(); }
  // Never null; before open() they protect nothing and open nothing.
  std::shared_ptr<const Keys> keys() const;

  // Whether stored data do not conform to the keys yet, by what settle() was told last.
  bool due() const;
  // The log says that all it has stored conforms to `keys`. Other seeds are forgotten.
  // Ignored if the stored rules have changed since `keys`.
  void settle(const Keys& keys);
  // The log's files no longer hold any wrapped copy that was erased before `keys`.
  void note_scrubbed(const Keys& keys);

  // Another process has changed the seeds, or may have: looks at them again, now or at the next
  // look at the file. "" or why the keys stay as they are.
  std::string refresh();
  void refresh_soon() { stale_ = true; }
  // Every value gets another seed: new ones at once, the stored ones in the background. "" or why
  // not.
  std::string rotate();
  // The keys in force with the seeds that they write with, wrapped: whoever has these and the
  // configuration opens what the keys seal. "" or a sentence. REQUIRES: open() returned "".
  std::string share(std::shared_ptr<const Keys>& keys, SeedBook& book);
  // `status`: the keyring, and what each seed encrypts in the last checkpoint. Changes nothing.
  absl::StatusOr<Survey> survey();
  // `verify`: an error unless a restart with the file as it is now would read the checkpoint and
  // the log. Changes nothing.
  absl::StatusOr<Survey> verify();

  // Follows the file from now on.
  void start(base::Threads& threads);
  void stop();
  // One look at the file: by the thread, or in its place.
  void look();
  // Why the file as it is now is not fully in force, and any KMS outage; "" if all is well.
  std::string complaint() const;
  // Why no value of `key` is taken now, for the client; "" if one is. See KmsWatch.
  std::string refusal(std::string_view key) const { return kms_.refusal(key); }

 private:
  using OpenFn = absl::FunctionRef<absl::StatusOr<Keys>(const SeedBook&)>;

  void run();
  std::string hash(std::string_view text) const;
  void warn_of_readers();
  std::string parse(std::string_view text, KeyRing& out) const;
  std::string load(std::string_view text, LoadMode mode);
  // Reconciles the stored keyring with `next`, and uses the result.
  absl::Status apply(const std::shared_ptr<const KeyRing>& next, ReconcileOptions options)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(change_mutex_);
  // Uses the stored keyring as it is, if that is safe to write with.
  absl::Status follow(const std::shared_ptr<const KeyRing>& next)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(change_mutex_);
  // Changes the stored keyring if it still has the rules of `keys`; returns whether it did.
  bool amend(const Keys& keys, absl::FunctionRef<void(SeedBook&)> change);
  void install(std::shared_ptr<const KeyRing> next, Keys keys)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(change_mutex_);
  void release_vacant_prefixes();
  absl::StatusOr<Survey> scan(ScanDepth depth, OpenFn open_keys);
  std::shared_ptr<const KeyRing> ring() const;
  std::string complaint_with(const std::string& outage) const;
  bool read_only() const { return store_ == &copy_; }
  int64_t now_ms() const;

  const KeeperOptions options_;
  const KeeperParts parts_;
  base::Gauge& refused_;
  base::Gauge& pending_;
  KmsWatch kms_;
  SeedStore* store_ = nullptr;
  SeedCopy copy_;  // of open_to_read()

  // Of the thread that calls look(): the error of the file that it saw last, and the retained
  // prefixes that were found to hold data.
  std::string fault_;
  std::vector<std::string> occupied_;

  // Held from the moment that seeds are stored until they are in force, so that none is forgotten
  // in between; the other one for moments only.
  base::Mutex change_mutex_;
  bool reencrypt_ ABSL_GUARDED_BY(change_mutex_) = false;  // replaced keys had found plaintext
  std::atomic<bool> stale_{false};
  mutable base::Mutex mutex_;
  std::shared_ptr<const Keys> keys_ ABSL_GUARDED_BY(mutex_);
  std::shared_ptr<const KeyRing> ring_ ABSL_GUARDED_BY(mutex_) = std::make_shared<const KeyRing>();
  std::string seen_
      ABSL_GUARDED_BY(mutex_);  // the hash of the file that was loaded or refused last
  std::string complaint_ ABSL_GUARDED_BY(mutex_);
  bool stopping_ ABSL_GUARDED_BY(mutex_) = false;
  std::condition_variable wake_;
  std::unique_ptr<base::Thread> thread_;
};

}  // namespace keelson::crypt
