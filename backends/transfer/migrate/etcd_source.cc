// A running etcd or Keelson, by a snapshot of it.
#include <utility>

#include "api/base/bytes.h"
#include "api/base/status.h"
#include "backends/transfer/migrate/source.h"

namespace keelson::migrate {

namespace {

class EtcdSource final : public Source {
 public:
  EtcdSource(std::string endpoint, EtcdAccess access, crypt::KeyManagerOptions encryption,
             const Parts& parts)
      : endpoint_(std::move(endpoint)),
        access_(std::move(access)),
        encryption_(std::move(encryption)),
        path_(access_.folder + "/keelson-migrate-" + base::hex16(parts.random.next())),
        parts_(parts) {}
  ~EtcdSource() override { remove(); }

  absl::Status open() override {
    if (!access_.fetch) return absl::UnimplementedError("no client is available for " + endpoint_);
    KEELSON_ASSIGN_OR_RETURN(std::unique_ptr<base::File> file,
                             parts_.files.open(path_, base::OpenMode::kCreateNew, 0600));
    made_ = true;
    KEELSON_RETURN_IF_ERROR(base::with_context("cannot fetch a snapshot from " + endpoint_,
                                               access_.fetch(endpoint_, *file)));
    file.reset();
    snapshot_ = make_snapshot_source(path_, false, encryption_, parts_);
    const absl::Status status = snapshot_->open();
    remove();  // the open descriptor keeps the data
    return name_endpoint(status);
  }
  absl::Status load(State& state) override { return name_endpoint(snapshot_->load(state)); }

 private:
  // The name of the temporary file means nothing to the operator.
  absl::Status name_endpoint(const absl::Status& status) const {
    const std::string message(status.message());
    if (!message.starts_with(path_)) return status;
    return {status.code(), "the snapshot of " + endpoint_ + message.substr(path_.size())};
  }

  void remove() {
    if (std::exchange(made_, false)) warn_if_not_removed(parts_, parts_.files.remove(path_));
  }

  const std::string endpoint_;
  const EtcdAccess access_;
  const crypt::KeyManagerOptions encryption_;
  const std::string path_;
  const Parts parts_;
  bool made_ = false;
  std::unique_ptr<Source> snapshot_;
};

}  // namespace

std::unique_ptr<Source> make_etcd_source(const std::string& endpoint, const EtcdAccess& access,
                                         const crypt::KeyManagerOptions& encryption,
                                         const Parts& parts) {
  return std::make_unique<EtcdSource>(endpoint, access, encryption, parts);
}

}  // namespace keelson::migrate
