// Connects backends/transfer/backup to a server. Called on the main thread, except for
// model::Backups.
#pragma once

#include <memory>

#include "absl/status/status.h"
#include "api/model/backup.h"
#include "shim/main/components.h"

namespace keelson::backup {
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
  void start();         // the store may serve: a restored one may have wrong data until then
  void stop();          // the store is about to stop; idempotent

  model::BackupStatus status() const override;
  void back_up_now(base::Done<absl::StatusOr<model::FullBackup>> done) override;

 private:
  backup::StoreOrigin origin() const;

  const Components components_;
  bool started_empty_ = false;  // set before the service's threads start
  std::unique_ptr<objects::ObjectStore> objects_;
  std::unique_ptr<backup::Service> service_;
};

// Checks the --backup-* flags without I/O.
absl::Status check_backup_flags(const config::Values& flags);

}  // namespace keelson::main
