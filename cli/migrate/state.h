// The state that is moved, in an engine: filled from rows and from the log behind them. The values
// of a large one are evicted to a temporary file.
#pragma once

#include <memory>
#include <optional>
#include <string>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "api/model/key_range.h"
#include "api/model/key_value.h"
#include "backends/contract/checkpoint.h"
#include "backends/contract/log.h"
#include "backends/state/engine/engine.h"
#include "backends/storage/crypt/keys/keys.h"
#include "backends/storage/values/spill_store.h"
#include "cli/migrate/parts.h"

namespace keelson::migrate {

// What two stores of the same content have in common, whatever keeps them. HashKV is etcd's, over
// every row of bucket `key`; `rest` is a CRC-32C over leases (without what only logs of ours keep)
// and the rows of auth.
struct Fingerprint {
  Revision revision = 0;
  Revision compacted = -1;
  uint32_t hash_kv = 0;
  uint32_t rest = 0;
  int64_t keys = 0;
  size_t leases = 0;
  friend bool operator==(const Fingerprint&, const Fingerprint&) = default;
};
// "revision 12, compacted at 3, 7 keys, 1 lease, HashKV 2267660486".
std::string describe(const Fingerprint& fingerprint);

// One thread.
class State {
 public:
  struct Options {
    bool leaderless = false;  // the log is; see EngineOptions
    int64_t max_bytes = 0;    // of memory; a state that needs more is refused. 0: any
    ProgressFn progress;      // may be empty
    Phase phase = Phase::kRead;
    std::string temp_directory = {};  // for values that exceed their share of max_bytes; "": none
    std::optional<Parts> parts = {};  // needed with temp_directory
  };
  explicit State(Options options);
  const Options& options() const { return options_; }

  // Fails if the rows are corrupt or exceed the memory limit. REQUIRES: the state is empty.
  absl::Status install(backends::CheckpointReader& rows);
  // Entries in the log's order; those that the rows hold already are skipped.
  absl::Status apply(const backends::LogEntry& entry);
  // Applies AuthDisable as root, after the last entry. Fails if there is no such user.
  absl::Status disable_auth();
  // Ends pending compactions and shows everything: call it behind the last entry.
  void settle();

  Fingerprint fingerprint() const;
  // Every key there is, ascending, with its current value. The views are valid during the call.
  absl::Status each_value(
      absl::FunctionRef<void(std::string_view key, std::string_view value)> visit) const;
  // Likewise for the keys in `range`, until `visit` returns false.
  absl::Status each_key(model::KeyRange range,
                        absl::FunctionRef<bool(const model::KeyValue&)> visit) const;
  // The keys that Keelson's destinations encrypt this state with. By default they do not.
  void encrypt_with(std::shared_ptr<const crypt::Keys> keys) { keys_ = std::move(keys); }
  const std::shared_ptr<const crypt::Keys>& keys() const { return keys_; }
  // A walk of bucket `key` ends early if a value cannot be read, so check failure() afterwards.
  std::unique_ptr<backends::CheckpointSource> rows() const { return engine_.checkpoint(); }
  // The first error of any read of an evicted value.
  const absl::Status& failure() const { return failure_; }
  const engine::Engine& engine() const { return engine_; }

 private:
  engine::EngineOptions engine_options();
  void evict();
  absl::Status check_memory() const;

  Options options_;
  absl::Status failure_;
  const std::unique_ptr<values::SpillStore> spill_;  // may be null
  engine::Engine engine_;
  std::shared_ptr<const crypt::Keys> keys_ = std::make_shared<const crypt::Keys>();
  Progress progress_;
  size_t unpublished_ = 0, unpublished_bytes_ = 0;
};

}  // namespace keelson::migrate
