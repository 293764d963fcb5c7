#include "shim/main/start_check.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "api/base/request_timeout.h"
#include "api/base/status.h"
#include "api/base/waiter.h"
#include "backends/contract/revision_bump.h"
#include "backends/native/startup/stopped_member.h"

namespace keelson::main {

namespace {

StoreFound native_store_found(const Startup& startup) {
  if (startup.restored) return StoreFound::kUnserved;
  if (startup.initialized) return StoreFound::kUsed;
  return startup.joins ? StoreFound::kCluster : StoreFound::kNothing;
}

StoreFound sql_store_found(const sql::FoundStore& found) {
  if (found.cluster == ClusterId()) return StoreFound::kNothing;
  return found.unserved ? StoreFound::kUnserved : StoreFound::kUsed;
}

}  // namespace

StartCheck::StartCheck(const Startup& startup, const Runtime& runtime)
    : startup_(startup),
      runtime_(runtime),
      facts_{.backend = startup.config.backend,
             .data_dir = startup.data_dir(),
             .schema = startup.config.sql.schema,
             .elsewhere = startup.elsewhere} {}

// kine has no data directory, so its users run several stores from one working directory.
bool StartCheck::owns_directory() const {
  const bool started_as_kine = startup_.flags().is_set("endpoint");
  const bool holds_sqlite_file = startup_.config.sql.url == startup_.default_sqlite_file();
  return !started_as_kine || startup_.flags().is_set("data-dir") || holds_sqlite_file;
}

// Servers that share a directory differ in their addresses.
sql::SavedPosition StartCheck::read_own_position() const {
  // The log reports a file that cannot be read.
  const sql::SavedPosition saved =
      sql::read_position(runtime_.files, facts_.data_dir).value_or(sql::SavedPosition());
  const bool is_own = owns_directory() || saved.client_urls == startup_.client_urls();
  return is_own ? saved : sql::SavedPosition();
}

void StartCheck::look_at_native_store() {
  if (!owns_directory()) return;
  native::StoppedMember member(runtime_.files, startup_.native_database(), startup_.wal_dir());
  facts_.native_log = member.log_end();
  if (facts_.found == StoreFound::kNothing) facts_.has_native_writes = member.may_have_writes();
}

absl::Status StartCheck::check_directory() {
  if (!startup_.backend().durable) return absl::OkStatus();
  base::FileSystem& files = runtime_.files;
  facts_.served_last = read_own_position();
  facts_.has_sqlite_file = owns_directory() &&
                           startup_.config.sql.url != startup_.default_sqlite_file() &&
                           files.exists(startup_.default_sqlite_file());
  if (startup_.backend().sql) {
    // To open an SQLite file creates it.
    const bool lacks_file =
        startup_.backend().has_files() && !files.exists(startup_.config.sql.url);
    return lacks_file ? check_database({}) : absl::OkStatus();
  }
  facts_.found = native_store_found(startup_);
  KEELSON_RETURN_IF_ERROR(judge());
  // From now on, the native store is the one that this directory has served last.
  const std::string position = sql::position_path(facts_.data_dir);
  return files.exists(position) ? files.remove(position) : absl::OkStatus();
}

absl::Status StartCheck::check_database(const sql::FoundStore& found) {
  facts_.database = found;
  facts_.found = sql_store_found(found);
  const bool is_remembered =
      facts_.found != StoreFound::kNothing && found.cluster == facts_.served_last.memory.cluster;
  if (!is_remembered) look_at_native_store();
  KEELSON_RETURN_IF_ERROR(judge());
  may_remember_database_ = is_remembered || facts_.given_up.has_value();
  return absl::OkStatus();
}

absl::Status StartCheck::check_backups(Backups& backups, model::Store& store) {
  // A cluster has been compared by the members that started it.
  if (facts_.found == StoreFound::kCluster) return absl::OkStatus();
  if (facts_.found == StoreFound::kUnserved) backups.set_chosen_by_operator();
  // An accepted store is compared too, to learn which revisions its clients have seen.
  facts_.behind_backup = backups.find_missing_writes([this](const model::MissingWrites& missing) {
    facts_.behind_backup = missing;
    const absl::Status refusal = judge();
    if (refusal.ok()) return false;
    KEELSON_LOG(runtime_.logger, kWarn,
                "not serving, unless another store proves to be writing this backup timeline",
                {"reason", base::error_text(refusal)});
    return true;
  });
  KEELSON_RETURN_IF_ERROR(judge());
  may_remember_database_ = true;
  if (!facts_.given_up) return absl::OkStatus();
  backups.set_chosen_by_operator();
  return startup_.backend().sql ? bump_revision(store) : absl::OkStatus();
}

absl::Status StartCheck::judge() {
  const std::optional<StartRefusal> refusal = judge_start(facts_);
  if (!refusal) return absl::OkStatus();
  if (refusal->code != startup_.flags().text("accept-store"))
    return absl::FailedPreconditionError(refusal->message);
  facts_.given_up = refusal->gives_up;
  KEELSON_LOG(runtime_.logger, kWarn, "starting because of --accept-store; you can now remove it",
              {"case", refusal->case_name});
  return absl::OkStatus();
}

// Clients may know revisions of the store that was given up.
absl::Status StartCheck::bump_revision(model::Store& store) const {
  const Revision archived = facts_.behind_backup ? facts_.behind_backup->revision : 0;
  const Revision current = store.published_revision();
  const Revision known = std::max({current, archived, facts_.served_last.bumped});
  const int64_t amount = known - current + backends::bump_for_restore(known, runtime_.clock.wall());
  model::Command command;
  command.body = model::RevisionBumpRequest{amount};
  const std::optional<model::Reply> reply = base::Waiter().get<model::Reply>(
      2 * base::request_timeout(startup_.config.election_timeout),
      [&](auto done) { store.propose(std::move(command), std::move(done)); });
  const model::Error error = reply ? reply->error : model::Error::kTimeout;
  if (error != model::Error::kNone) {
    return absl::UnavailableError("cannot bump the revision of the accepted store (" +
                                  std::string(model::text_of(error)) +
                                  "); run `keelson bump-revision` before the next start");
  }
  KEELSON_LOG(runtime_.logger, kInfo, "bumped the revision of the accepted store",
              {"amount", amount});
  return absl::OkStatus();
}

}  // namespace keelson::main
