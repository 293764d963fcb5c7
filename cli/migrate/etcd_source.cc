// A running etcd or Keelson, by a snapshot of it.
#include <utility>

#include "api/base/bytes.h"
#include "api/base/status.h"
#include "backends/storage/crypt/envelope/encrypted_temp_file.h"
#include "cli/migrate/source.h"

namespace keelson::migrate {

namespace {

class EtcdSource final : public Source {
 public:
  EtcdSource(std::string endpoint, EtcdAccess access, crypt::KeyManagerOptions encryption,
             const Parts& parts)
      : endpoint_(std::move(endpoint)),
        access_(std::move(access)),
        encryption_(std::move(encryption)),
        parts_(parts) {}

  absl::Status open() override {
    KEELSON_ASSIGN_OR_RETURN(std::unique_ptr<base::File> file,
                             download_snapshot(endpoint_, access_, parts_));
    snapshot_ =
        make_snapshot_source(std::move(file), "the snapshot of " + endpoint_, encryption_, parts_);
    return snapshot_->open();
  }
  absl::Status load(State& state) override { return snapshot_->load(state); }

 private:
  const std::string endpoint_;
  const EtcdAccess access_;
  const crypt::KeyManagerOptions encryption_;
  const Parts parts_;
  std::unique_ptr<Source> snapshot_;
};

}  // namespace

absl::StatusOr<std::unique_ptr<base::File>> download_snapshot(const std::string& endpoint,
                                                              const EtcdAccess& access,
                                                              const Parts& parts) {
  if (!access.fetch) return absl::UnimplementedError("no client is available for " + endpoint);
  const std::string path = access.folder + "/keelson-migrate-" + base::hex16(parts.random.next());
  KEELSON_ASSIGN_OR_RETURN(std::unique_ptr<base::File> created,
                           parts.files.open(path, base::OpenMode::kCreateNew, 0600));
  warn_if_not_removed(parts, parts.files.remove(path));
  auto file = std::make_unique<crypt::EncryptedTempFile>(std::move(created));
  absl::Status fetched = access.fetch(endpoint, *file);
  if (fetched.ok()) fetched = file->finish();
  KEELSON_RETURN_IF_ERROR(base::with_context("cannot fetch a snapshot from " + endpoint, fetched));
  return file;
}

std::unique_ptr<Source> make_etcd_source(const std::string& endpoint, const EtcdAccess& access,
                                         const crypt::KeyManagerOptions& encryption,
                                         const Parts& parts) {
  return std::make_unique<EtcdSource>(endpoint, access, encryption, parts);
}

}  // namespace keelson::migrate
