// Where a state comes from.
#pragma once

#include <functional>
#include <memory>
#include <string>

#include "absl/status/status.h"
#include "api/model/etcd_channel.h"
#include "backends/places/endpoint.h"
#include "backends/sql/tables/found_store.h"
#include "backends/storage/crypt/keys/key_manager.h"
#include "cli/migrate/parts.h"
#include "cli/migrate/state.h"

namespace keelson::migrate {

// One thread. Holds what keeps others out of the store for as long as it lives.
class Source {
 public:
  virtual ~Source() = default;
  // Checks that the store exists and is not in use.
  virtual absl::Status open() = 0;
  // Its log has no leader; see State.
  virtual bool leaderless() const { return false; }
  // Fills an empty state, and gives it the keys that encrypt the source. REQUIRES: open()
  // succeeded.
  virtual absl::Status load(State& state) = 0;
  // For the record of the copy. REQUIRES: load() succeeded.
  virtual sql::CopySource describe() const { return {}; }
};

// How a running server is reached: the process knows, this module has no network.
struct EtcdAccess {
  // Takes a snapshot into an empty file, with its digest.
  std::function<absl::Status(const std::string& endpoint, base::File& file)> fetch;
  std::function<absl::StatusOr<model::Dial>(const std::string& endpoint)> dial;
  std::string folder = "/tmp";  // of the file
};

// Fetches a snapshot into a file that has no name, and whose key is only in this process. So no
// Secret stays behind, however the process ends.
absl::StatusOr<std::unique_ptr<base::File>> download_snapshot(const std::string& endpoint,
                                                              const EtcdAccess& access,
                                                              const Parts& parts);

// `encryption` names the configuration that decrypts an encrypted source.
std::unique_ptr<Source> make_snapshot_source(const std::string& file, bool skip_hash_check,
                                             const crypt::KeyManagerOptions& encryption,
                                             const Parts& parts);
// Likewise for a file that is open already. `name` is for messages.
std::unique_ptr<Source> make_snapshot_source(std::unique_ptr<base::File> file,
                                             const std::string& name,
                                             const crypt::KeyManagerOptions& encryption,
                                             const Parts& parts);
std::unique_ptr<Source> make_etcd_source(const std::string& endpoint, const EtcdAccess& access,
                                         const crypt::KeyManagerOptions& encryption,
                                         const Parts& parts);
// `wal_dir` is where its write-ahead log lies, "" if that is in the folder itself.
std::unique_ptr<Source> make_native_source(const std::string& folder, const std::string& wal_dir,
                                           const crypt::KeyManagerOptions& encryption,
                                           const Parts& parts);
std::unique_ptr<Source> make_sql_source(const Endpoint& from, const std::string& schema,
                                        const crypt::KeyManagerOptions& encryption,
                                        const Parts& parts);
std::unique_ptr<Source> make_kine_source(const Endpoint& from, bool in_use, const Parts& parts);

}  // namespace keelson::migrate
