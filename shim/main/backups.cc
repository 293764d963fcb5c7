#include "shim/main/backups.h"

#include <unistd.h>

#include <utility>

#include "api/base/status.h"
#include "backends/contract/shared_database.h"
#include "backends/transfer/backup/server/service.h"
#include "backends/transfer/objects/open.h"
#include "shim/main/buffer_limits.h"
#include "shim/main/restore_command.h"
#include "shim/main/store_location.h"
#include "shim/os/process.h"

namespace keelson::main {

namespace {

std::string state_folder(const Startup& startup) {
  if (!startup.backend().durable) return "";
  return startup.backend().raft ? startup.data_dir() + "/member" : startup.data_dir();
}

}  // namespace

absl::Status check_backup_flags(const config::Values& flags) {
  using std::chrono::milliseconds, std::chrono::minutes;
  const std::string &url = flags.text("backup-url"), &schedule = flags.text("backup-schedule");
  if (!url.empty())
    KEELSON_RETURN_IF_ERROR(base::with_context("--backup-url", objects::check_url(url)));
  KEELSON_RETURN_IF_ERROR(base::with_context("--backup-schedule \"" + schedule + "\"",
                                             backup::Schedule::parse(schedule).status()));
  const base::Duration interval = flags.duration("backup-archive-interval");
  if (interval < milliseconds(10) || interval > minutes(60))
    return absl::InvalidArgumentError("--backup-archive-interval must be between 10ms and 1h");
  if (flags.duration("backup-retention-age").count() < 0)
    return absl::InvalidArgumentError("--backup-retention-age must not be negative");
  return absl::OkStatus();
}

Backups::Backups(const Components& components) : components_(components) {}

// The store has stopped by now, so nothing is lost.
Backups::~Backups() {
  if (!service_ || service_->stop()) return;
  KEELSON_LOG(components_.runtime.logger, kError,
              "exiting while a call to the backup destination hangs; check its file system");
  _exit(1);
}

absl::Status Backups::open() {
  const Startup& startup = components_.startup;
  const config::Values& flags = startup.flags();
  const std::string& url = flags.text("backup-url");
  if (url.empty()) return absl::OkStatus();
  backup::Options options;
  options.url = url;
  options.member_name = startup.config.name;
  options.has_leader = components_.log.shared_database() == nullptr;
  options.shared = startup.backend().remote;
  options.started_empty = options.has_leader && !startup.initialized;
  options.location = [this] { return store_location(components_.startup, components_.runtime); };
  KEELSON_ASSIGN_OR_RETURN(options.place, store_place(startup, components_.runtime));
  state_ = std::make_unique<backup::MemberState>(state_folder(startup), url, components_.runtime);
  options.state = state_.get();
  // A restored member may be restarted before it has a leader, and then looks like a used one.
  if (startup.backend().raft && startup.restored) state_->set_chosen_by_operator();
  options.origin = [this] { return origin(); };
  options.restore_command = [this](const std::string& timeline) {
    model::Cluster& cluster = components_.store.cluster();
    return restore_command(components_.startup, cluster.members(), cluster.local_id(), timeline);
  };
  KEELSON_ASSIGN_OR_RETURN(options.schedule,
                           backup::Schedule::parse(flags.text("backup-schedule")));
  options.retention = {flags.number("backup-retention-count"),
                       absl::FromChrono(flags.duration("backup-retention-age"))};
  options.archive_interval = flags.duration("backup-archive-interval");
  limit_buffers(startup, options);
  KEELSON_ASSIGN_OR_RETURN(objects_,
                           objects::open_store(url, components_.runtime, os::find_variable));
  store::RunningStore& store = components_.store;
  service_ = std::make_unique<backup::Service>(
      std::move(options),
      backup::Dependencies{*objects_, store.store(), store.cluster(), store.state_reader(),
                           components_.key_manager, components_.runtime});
  components_.sinks.add(service_->sink());
  return absl::OkStatus();
}

void Backups::on_recovered() {
  const bool has_writes = components_.store.store().published_revision() > 1;
  started_empty_ = !has_writes && !components_.startup.joins;
}

void Backups::set_chosen_by_operator() {
  if (state_) state_->set_chosen_by_operator();
}

std::optional<model::MissingWrites> Backups::find_missing_writes(
    absl::FunctionRef<bool(const model::MissingWrites&)> must_confirm) {
  if (!service_ || !components_.startup.backend().durable) return std::nullopt;
  backup::StartReview review = service_->start_review();
  std::vector<backup::MissingWrites> missing = review.find_missing();
  if (!missing.empty() && must_confirm(service_->describe(missing.back())))
    missing = review.await_silence(std::move(missing));
  if (missing.empty()) return std::nullopt;
  return service_->describe(missing.back());
}

void Backups::start() {
  if (service_) service_->start();
}

backup::StoreOrigin Backups::origin() const {
  const auto* const database = components_.log.shared_database();
  return {.empty = started_empty_,
          .chosen = state_->chosen_by_operator(),
          .noticed_loss = database != nullptr && database->has_bumped_revision()};
}

void Backups::stop() {
  if (service_) service_->stop();
}

model::BackupStatus Backups::status() const {
  return service_ ? service_->status() : model::BackupStatus();
}

void Backups::back_up_now(base::Done<absl::StatusOr<model::FullBackup>> done) {
  if (service_) return service_->back_up_now(std::move(done));
  std::move(done)(absl::FailedPreconditionError("the server was started without --backup-url"));
}

}  // namespace keelson::main
