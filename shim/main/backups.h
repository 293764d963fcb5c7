// Connects backends/transfer/backup to a server. Called on the main thread, except for
// model::Backups.
#pragma once

#include <memory>
#include <optional>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "api/model/backup.h"
#include "shim/main/components.h"

namespace keelson::backup {
class MemberState;
class Service;
struct StoreOrigin;
}  // namespace keelson::backup
namespace keelson::objects {
class ObjectStore;
}

namespace keelson::main {

// Does nothing without --backup-url.
class Backups final : public model::Backups {
 public:
  explicit Backups(const Components& components);
  ~Backups() override;

  absl::Status open();  // before the store starts
  void on_recovered();  // the store has recovered, and has served nobody
  // An operator has restored or accepted the store, so it may lack writes of its backups.
  void set_chosen_by_operator();
  // The newest timeline whose last writes the store lacks; see backup::StartReview. If there is
  // one, `must_confirm` says whether to wait until no other store can be writing it. Blocks.
  std::optional<model::MissingWrites> find_missing_writes(
      absl::FunctionRef<bool(const model::MissingWrites&)> must_confirm);
  void start();  // the store may serve: a restored one may have wrong data until then
  void stop();   // the store is about to stop; idempotent

  model::BackupStatus status() const override;
  void back_up_now(base::Done<absl::StatusOr<model::FullBackup>> done) override;

 private:
  backup::StoreOrigin origin() const;

  const Components components_;
  bool started_empty_ = false;  // set before the service's threads start
  std::unique_ptr<backup::MemberState> state_;
  std::unique_ptr<objects::ObjectStore> objects_;
  std::unique_ptr<backup::Service> service_;
};

// Checks the --backup-* flags without I/O.
absl::Status check_backup_flags(const config::Values& flags);

}  // namespace keelson::main
