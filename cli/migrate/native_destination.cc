// A data directory for one member, as `etcdutl snapshot restore` makes it.
#include <algorithm>
#include <cerrno>
#include <utility>

#include "api/base/bytes.h"
#include "api/base/status.h"
#include "backends/contract/formats/backup_state_file.h"
#include "backends/contract/formats/member_json.h"
#include "backends/native/startup/seed.h"
#include "backends/native/startup/unfinished.h"
#include "backends/sql/choice/position_file.h"
#include "cli/migrate/claim.h"
#include "cli/migrate/destination.h"
#include "cli/migrate/outgoing.h"
#include "cli/migrate/snapshot_file.h"

namespace keelson::migrate {

namespace {

// The member is built under another name in the directory itself, which may be a mount. The lock on
// its database file keeps other commands out.
class NativeDestination final : public Destination {
 public:
  NativeDestination(std::string folder, native::SeedMember member, const Parts& parts)
      : folder_(std::move(folder)),
        building_(folder_ + "/" + native::kUnfinishedMember),
        member_(std::move(member)),
        parts_(parts),
        created_(parts) {}
  ~NativeDestination() override {
    if (file_ != nullptr && written_) warn_if_not_removed(parts_, discard_data());
    created_.remove();
  }

  absl::Status prepare() override {
    KEELSON_RETURN_IF_ERROR(check_empty());
    created_.add(database());
    absl::Status error = base::make_folders(parts_.files, building_ + "/snap");
    if (error.ok()) error = lock_new_file(parts_.files, database(), file_);
    if (base::errno_of(error) == EWOULDBLOCK) {
      created_.keep();
      return claimed_error(folder_);
    }
    KEELSON_RETURN_IF_ERROR(error);
    // A server or another command may have been faster.
    return check_empty();
  }

  absl::Status expect(const State& state, Fingerprint& out) override {
    out = state.fingerprint();
    const std::string content = describe(out) + ", " + std::to_string(out.rest);
    plan_ = native::plan_seed(member_, content, parts_.digests, parts_.random);
    return absl::OkStatus();
  }

  absl::Status write(const State& state, const ProgressFn& progress) override {
    created_.keep();
    written_ = true;
    absl::Status error = discard_data();  // of a run that was killed
    const std::unique_ptr<backends::CheckpointSource> rows = state.rows();
    Outgoing outgoing(*rows, own());
    outgoing.tell(progress, static_cast<uint64_t>(state.engine().live_row_bytes()));
    uint64_t size = 0;
    if (error.ok()) error = write_database(outgoing, state.keys(), *file_, size);
    if (error.ok()) error = file_->sync_all();
    if (!error.ok()) return error;
    return native::write_seed_log(parts_.files, building_ + "/wal", plan_);
  }

  absl::Status read_back(State& state) override {
    return read_back_database(database(), false, parts_, state);
  }

  absl::Status finish() override {
    for (const char* folder : {"/snap", "/wal", ""}) {
      KEELSON_RETURN_IF_ERROR(parts_.files.sync_dir(building_ + folder));
    }
    KEELSON_RETURN_IF_ERROR(parts_.files.rename(building_, folder_ + "/member"));
    file_.reset();
    // So a server that finds one knows that an SQL store has been served since.
    const std::string position = sql::position_path(folder_);
    if (parts_.files.exists(position)) KEELSON_RETURN_IF_ERROR(parts_.files.remove(position));
    return parts_.files.sync_dir(folder_);
  }

 private:
  std::string database() const { return building_ + "/snap/db"; }

  Outgoing::Own own() const {
    Outgoing::Own out;
    out.index = Index(plan_.members.size());
    out.starts_log = true;
    std::string voters;
    for (const model::Member& member : plan_.members) {
      out.members[base::hex_id(member.id.value())] = backends::member_to_json(member);
      voters += (voters.empty() ? "" : ",") + std::to_string(member.id.value());
    }
    out.conf_state = "{\"voters\":[" + voters + "],\"auto_leave\":false}";
    return out;
  }

  absl::Status check_empty() {
    if (!parts_.files.exists(folder_)) return absl::OkStatus();
    KEELSON_ASSIGN_OR_RETURN(std::vector<std::string> names, parts_.files.list(folder_));
    std::erase(names, native::kUnfinishedMember);
    std::erase(names, "lost+found");  // of a new file system
    // An SQL instance keeps no data in these.
    std::erase_if(names, [](const std::string& name) {
      return name.starts_with(sql::kPositionFile) || name.starts_with(backends::kBackupStateFile);
    });
    if (!names.empty()) {
      return absl::AlreadyExistsError(folder_ + " is not empty: it contains " + names.front());
    }
    return absl::OkStatus();
  }

  // Keeps the marker and the locked file.
  absl::Status discard_data() {
    KEELSON_RETURN_IF_ERROR(file_->truncate(0));
    for (const char* below : {"/wal", "/wal.tmp"}) {
      const std::string dir = building_ + below;
      if (!parts_.files.exists(dir)) continue;
      KEELSON_ASSIGN_OR_RETURN(const std::vector<std::string> names, parts_.files.list(dir));
      for (const std::string& name : names) {
        KEELSON_RETURN_IF_ERROR(parts_.files.remove(dir + "/" + name));
      }
      KEELSON_RETURN_IF_ERROR(parts_.files.remove(dir));
    }
    return absl::OkStatus();
  }

  const std::string folder_, building_;
  const native::SeedMember member_;
  native::BootstrapPlan plan_;  // from expect() on
  const Parts parts_;
  NewPaths created_;
  std::unique_ptr<base::File> file_;  // database(), locked from prepare() to finish()
  bool written_ = false;
};

}  // namespace

std::unique_ptr<Destination> make_native_destination(const std::string& folder,
                                                     const native::SeedMember& member,
                                                     const Parts& parts) {
  return std::make_unique<NativeDestination>(folder, member, parts);
}

}  // namespace keelson::migrate
