// The wrapped seeds in a table of their own, and what the processes that share it know of each
// other's keys.
#pragma once

#include <atomic>
#include <optional>
#include <string>
#include <vector>

#include "api/base/mutex.h"
#include "backends/crypt/keys/keyring_store.h"
#include "backends/sql/session.h"
#include "backends/sql/standing.h"

namespace keelson::sql {

// Thread-safe. Each update has a connection of its own, and the lock of steps and migrations while
// it reads and while it writes: `change` may be called again, when others have changed the seeds
// or their keys meanwhile.
class SeedTable final : public crypt::SeedStore {
 public:
  // `database` outlives it; `instance` is this process's row.
  SeedTable(const Database& database, int64_t instance)
      : database_(database), instance_(instance) {}

  // The first seed brings the tables to kSealedVersion, which older processes do not start on.
  std::string update(absl::FunctionRef<std::string(crypt::SeedBook& book)> change) override;
  absl::StatusOr<crypt::SeedBook> read() override;
  std::string count(std::shared_ptr<const crypt::Keys> keys, crypt::ScanDepth depth,
                    crypt::Tally& out) override;
  std::vector<crypt::InstanceKeys> peers() const override { return others_; }
  void publish(const crypt::InstanceKeys& keys) override { published_ = keys; }

  // After an outage of the database all heartbeats are old. Other instances then count as live for
  // so many milliseconds longer, so that their keys are not erased before they can reconnect.
  void extend_liveness(int64_t milliseconds) { extra_liveness_ms_ = milliseconds; }

  // Says what all that this process writes is sealed with from now on.
  void writes_with(const std::string& mark);
  // For the column of this process's row.
  std::string standing() const;
  // Puts it there when it has changed.
  SqlError tell(Session& session);

 private:
  struct Stored {
    bool there = false;  // the table is
    crypt::SeedBook book;
    std::vector<crypt::InstanceKeys> others;
    friend bool operator==(const Stored&, const Stored&) = default;
  };

  std::string sql(std::string_view statement) const { return database_.expand(statement); }
  SqlError run(Session& session, absl::FunctionRef<std::string(crypt::SeedBook& book)> change,
               std::string& wrong);
  // Leaves the transaction open, and the lock taken.
  SqlError lock_and_read(Session& session, Stored& out);
  SqlError read_keyring(Session& session, Stored& out);
  SqlError count_log(Session& session, const crypt::Keys& keys, int64_t after, crypt::Tally& out);
  SqlError write(Session& session, const Stored& before, const crypt::SeedBook& book);
  SqlError store_standing(Session& session, const std::string& text);
  SqlError put(Session& session, const crypt::SeedBook& book, bool there);

  const Database& database_;
  const int64_t instance_;
  base::Mutex update_mutex_;
  std::vector<crypt::InstanceKeys> others_;       // of the update under way
  std::optional<crypt::InstanceKeys> published_;  // likewise
  std::atomic<int64_t> extra_liveness_ms_{0};
  mutable base::Mutex mutex_;
  Standing own_ ABSL_GUARDED_BY(mutex_);
  std::string told_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace keelson::sql
