// A snapshot that `etcdctl snapshot save` took, or a database file.
#include <utility>

#include "api/base/status.h"
#include "backends/native/database/checkpoint_file.h"
#include "backends/storage/crypt/envelope/encrypted_snapshot.h"
#include "cli/migrate/snapshot_file.h"
#include "cli/migrate/source.h"

namespace keelson::migrate {

namespace {

class SnapshotSource final : public Source {
 public:
  SnapshotSource(std::string path, bool skip_hash_check, const crypt::KeyManagerOptions& encryption,
                 const Parts& parts)
      : path_(std::move(path)),
        skip_hash_check_(skip_hash_check),
        parts_(parts),
        key_manager_(encryption, key_manager_deps(parts)) {}

  // For a file that the caller has written and still locks: decrypts with `keys` instead of the
  // configuration. REQUIRES: before open().
  void read_back_with(std::shared_ptr<const crypt::Keys> keys) {
    keys_ = std::move(keys);
    reading_back_ = true;
  }

  // Reads this file instead of opening the path. REQUIRES: before open().
  void read_from(std::unique_ptr<base::File> file) { given_ = std::move(file); }

  absl::Status open() override {
    KEELSON_ASSIGN_OR_RETURN(
        file_, given_ != nullptr
                   ? check_snapshot(std::move(given_), path_, skip_hash_check_, parts_)
                   : open_snapshot(path_, skip_hash_check_, reading_back_, parts_));
    return base::with_context(path_, open_keys());
  }

  absl::Status load(State& state) override {
    state.encrypt_with(keys_ != nullptr ? keys_ : key_manager_.keys());
    crypt::DecryptingReader decrypted(*file_.rows, state.keys());
    const absl::Status status =
        file_.rows->sealed() ? state.install(decrypted) : state.install(*file_.rows);
    // A corrupt file is the cause of any other error.
    return base::with_context(path_, file_.rows->failure().ok() ? status : file_.rows->failure());
  }

 private:
  absl::Status open_keys() {
    if (!file_.rows->sealed() || keys_ != nullptr) return absl::OkStatus();
    crypt::Keyring keyring;
    KEELSON_RETURN_IF_ERROR(crypt::read_keyring(*file_.rows, keyring));
    crypt::MemoryKeyringStore store(std::move(keyring));
    return key_manager_.open_read_only(store);
  }

  const std::string path_;
  const bool skip_hash_check_;
  const Parts parts_;
  crypt::KeyManager key_manager_;
  std::shared_ptr<const crypt::Keys> keys_;
  bool reading_back_ = false;
  std::unique_ptr<base::File> given_;
  OpenSnapshot file_;
};

}  // namespace

absl::Status read_back_database(const std::string& path, bool with_trailer, const Parts& parts,
                                State& state) {
  SnapshotSource source(path, !with_trailer, {}, parts);
  source.read_back_with(state.keys());
  KEELSON_RETURN_IF_ERROR(source.open());
  return source.load(state);
}

std::unique_ptr<Source> make_snapshot_source(const std::string& file, bool skip_hash_check,
                                             const crypt::KeyManagerOptions& encryption,
                                             const Parts& parts) {
  return std::make_unique<SnapshotSource>(file, skip_hash_check, encryption, parts);
}

std::unique_ptr<Source> make_snapshot_source(std::unique_ptr<base::File> file,
                                             const std::string& name,
                                             const crypt::KeyManagerOptions& encryption,
                                             const Parts& parts) {
  auto source = std::make_unique<SnapshotSource>(name, false, encryption, parts);
  source->read_from(std::move(file));
  return source;
}

}  // namespace keelson::migrate
