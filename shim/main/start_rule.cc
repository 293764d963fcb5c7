#include "shim/main/start_rule.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "absl/time/time.h"
#include "api/base/bytes.h"
#include "api/base/case_table.h"
#include "api/base/digest.h"
#include "backends/transfer/backup/format/layout.h"

namespace keelson::main {

namespace {

// Conditions.

bool would_create(const StartFacts& facts) {
  return facts.found == StoreFound::kNothing;
}

bool found_used_store(const StartFacts& facts) {
  return facts.found == StoreFound::kUsed;
}

bool on_sql(const StartFacts& facts) {
  return base::traits(facts.backend).sql;
}

bool on_native(const StartFacts& facts) {
  return facts.backend == base::Backend::kNative;
}

bool remembers_sql_store(const StartFacts& facts) {
  return facts.served_last.memory.cluster != ClusterId();
}

bool found_store(const StartFacts& facts) {
  return found_used_store(facts) || facts.found == StoreFound::kUnserved;
}

// A copy has replaced the remembered store, and another instance was the first to serve it, if it
// was made from that store, or after this instance had left it.
bool is_foreign(const StartFacts& facts) {
  const sql::Memory& remembered = facts.served_last.memory;
  const sql::FoundStore& found = facts.database;
  const int64_t served_until = std::max(facts.served_last.saved_at, remembered.takeover.time);
  const bool replaces_it =
      found.copied_from.cluster == remembered.cluster || found.copied_at > served_until;
  return found.cluster != remembered.cluster && !replaces_it;
}

bool source_has_gone_on(const StartFacts& facts) {
  const sql::SavedPosition& saved = facts.served_last;
  const backends::LogEnd sql_log{saved.memory.cluster, MemberId(),
                                 Index(saved.position.next_index - 1)};
  const backends::LogEnd& at_copy = facts.database.copied_from;
  return sql_log.is_beyond(at_copy) || facts.native_log.is_beyond(at_copy);
}

// A native start removes the position file, and so does a command that makes a native store.
// Releases that left it behind did not name the backend.
bool served_sql_since(const StartFacts& facts) {
  return !facts.served_last.backend.empty();
}

bool beside_kine_table(const StartFacts& facts) {
  return facts.database.has_kine_table;
}

bool kine_has_written(const StartFacts& facts) {
  return facts.database.kine_has_written();
}

bool url_can_mean_a_store(const StartFacts& facts) {
  return !facts.elsewhere.database.empty();
}

bool copy_in_other_schema(const StartFacts& facts) {
  return !facts.elsewhere.unserved_schema.empty();
}

bool copy_in_other_file(const StartFacts& facts) {
  return !facts.elsewhere.unserved_file.empty();
}

bool backup_has_later_writes(const StartFacts& facts) {
  return facts.behind_backup.has_value();
}

bool was_accepted(const StartFacts& facts) {
  return facts.given_up.has_value();
}

ClusterId cluster_of_backup(const StartFacts& facts) {
  return backup::cluster_of_timeline(facts.behind_backup->timeline).value_or(ClusterId());
}

bool backup_is_of_a_kept_store(const StartFacts& facts) {
  return facts.given_up != cluster_of_backup(facts);
}

// Outcomes.

struct Objection {
  std::string evidence_and_remedy;
  const char* if_accepted;  // completes "To ..., add --accept-store"
  std::string accident;     // tells it from the next one
  ClusterId gives_up;
};

using Outcome = Objection (*)(const StartFacts&);
constexpr Outcome kServe = nullptr;

std::string remembered_id(const StartFacts& facts) {
  return base::hex_id(facts.served_last.memory.cluster.value());
}

// One code gives up the remembered store, for the instance that replaces it and for all others.
Objection objection_to_leaving(const StartFacts& facts, std::string text, const char* if_accepted) {
  if (remembers_sql_store(facts))
    return {std::move(text), if_accepted, remembered_id(facts), facts.served_last.memory.cluster};
  return {text, if_accepted, text, facts.native_log.cluster};
}

Objection objection_to_creating(const StartFacts& facts, const std::string& evidence_and_remedy) {
  return objection_to_leaving(
      facts,
      absl::StrCat("the server would start empty with --backend=", base::traits(facts.backend).name,
                   ", but ", evidence_and_remedy),
      "start with an empty store");
}

std::string served_last(const StartFacts& facts) {
  const std::string& backend = facts.served_last.backend;
  return absl::StrCat("data directory ", facts.data_dir, " last served the ",
                      backend.empty() ? "SQL" : backend, " store ", remembered_id(facts));
}

Objection other_backend(const StartFacts& facts, const char* found) {
  return objection_to_creating(
      facts, absl::StrCat("data directory ", facts.data_dir, " has a ", found,
                          " store: pass --backend=", found,
                          ", copy the store with `keelson migrate`, or use another --data-dir"));
}

Objection native_store_beside(const StartFacts& facts) {
  return other_backend(facts, "native");
}

Objection sqlite_store_beside(const StartFacts& facts) {
  return other_backend(facts, "sqlite");
}

Objection ambiguous_database(const StartFacts& facts) {
  return objection_to_creating(
      facts, absl::StrCat("the URL can also mean ", facts.elsewhere.database,
                          ", which has a store: name the database in the URL with the parameter "
                          "dbname="));
}

Objection unserved_schema(const StartFacts& facts) {
  const std::string& other = facts.elsewhere.unserved_schema;
  return objection_to_creating(
      facts,
      absl::StrCat("a restore or migration wrote to the schema ", other, " instead of ",
                   facts.schema, ", and no server has used it: pass --backend-schema=", other));
}

Objection unserved_file(const StartFacts& facts) {
  const std::string& other = facts.elsewhere.unserved_file;
  return objection_to_leaving(
      facts,
      absl::StrCat("the URL can mean ", facts.data_dir, "/keelson.sqlite or ", other,
                   ", and a restore or migration wrote to the second, which no server has used: "
                   "name the file to serve, as in sqlite://",
                   other),
      "serve the first");
}

Objection store_is_missing(const StartFacts& facts) {
  return objection_to_creating(
      facts, served_last(facts) +
                 ": check --backend, --backend-url and --backend-schema, and that the volume is "
                 "mounted, or restore the store");
}

Objection kine_table_beside(const StartFacts& facts) {
  return objection_to_creating(facts,
                               "the database contains kine's table and no Keelson tables: import "
                               "it with `keelson migrate` (see its --help), or use another "
                               "database or file");
}

Objection other_store(const StartFacts& facts) {
  return objection_to_leaving(
      facts,
      absl::StrCat("the database holds the store ", base::hex_id(facts.database.cluster.value()),
                   ", but ", served_last(facts),
                   ": check --backend-url and --backend-schema, and give each store a --data-dir "
                   "of its own"),
      "serve the one that was found");
}

Objection superseded_native_store(const StartFacts& facts) {
  return objection_to_leaving(
      facts,
      absl::StrCat("the native store may be outdated, because ", served_last(facts),
                   ": pass --backend=", facts.served_last.backend,
                   " and its --backend-url, or copy that store with `keelson migrate`"),
      "serve the native store");
}

Objection outdated_copy_of_kine(const StartFacts& facts) {
  const sql::FoundStore& found = facts.database;
  return {absl::StrCat("kine has written to its table since this store was copied from it, from "
                       "revision ",
                       found.kine_id_at_copy, " to ", found.kine_id_now,
                       ": stop kine, and run `keelson migrate` again into another schema or file"),
          "serve the store without those writes",
          absl::StrCat(found.cluster.value(), " ", found.kine_id_at_copy), ClusterId()};
}

Objection outdated_copy(const StartFacts& facts) {
  const sql::FoundStore& found = facts.database;
  return {absl::StrCat("this store is a copy of the store ",
                       base::hex_id(found.copied_from.cluster.value()), ", which data directory ",
                       facts.data_dir,
                       " has served since the copy was made: go back to that store, or run "
                       "`keelson migrate` again into another schema or file"),
          "serve the copy without the later writes",
          absl::StrCat(found.cluster.value(), " ", found.copied_from.last.value()),
          found.copied_from.cluster};
}

Objection behind_backup(const StartFacts& facts) {
  const model::MissingWrites& missing = *facts.behind_backup;
  const std::string time = absl::FormatTime(
      "%Y-%m-%dT%H:%M:%SZ", absl::FromUnixMillis(missing.time_ms), absl::UTCTimeZone());
  return {absl::StrCat("this store lacks writes that its backup has: timeline ", missing.timeline,
                       " reached revision ", missing.revision, " at ", time,
                       ". Check that the data's volume is mounted, or run `",
                       missing.restore_command, "` and start the server on the result"),
          "serve the store without those writes",
          absl::StrCat(missing.timeline, " ", missing.revision), cluster_of_backup(facts)};
}

constexpr base::Case<StartFacts, Outcome> kStartRule[] = {
    // The operator has overruled a refusal of this start.

    // That was not about the store which has these writes.
    {"accepted, but behind a backup",
     {was_accepted, backup_has_later_writes, backup_is_of_a_kept_store},
     behind_backup},
    // All other evidence is of the same accident.
    {"accepted", {was_accepted}, kServe},

    // An empty store is about to be created. The rows with the best advice come first.

    // kine and libpq read some URLs differently.
    {"ambiguous URL", {would_create, url_can_mean_a_store}, ambiguous_database},
    // The command and the server were given different schemas.
    {"copy in another schema", {would_create, copy_in_other_schema}, unserved_schema},
    // The backend was changed without a migration.
    {"beside an SQLite store", {would_create, &StartFacts::has_sqlite_file}, sqlite_store_beside},
    // A volume is not mounted, or the settings have changed or are missing.
    {"store is missing", {would_create, remembers_sql_store}, store_is_missing},
    // The backend was changed without a migration, or kine was replaced without one.
    {"beside a native store", {would_create, &StartFacts::has_native_writes}, native_store_beside},
    {"beside kine's table", {would_create, beside_kine_table}, kine_table_beside},

    // There is a store, but it is not the right or the newest one.

    // A subcommand cannot know --data-dir, so it takes sqlite:// for kine's default file.
    {"copy in another file", {copy_in_other_file}, unserved_file},
    // The URL names another cluster's database, or the one from before a restore.
    {"another store", {on_sql, found_used_store, remembers_sql_store, is_foreign}, other_store},
    // The settings for the copy of a migration are missing, or its source was started again.
    {"SQL store served since", {on_native, found_store, served_sql_since}, superseded_native_store},
    // The source was started again after the migration.
    {"source has gone on", {source_has_gone_on}, outdated_copy},
    // kine was started again after the migration.
    {"kine has written", {kine_has_written}, outdated_copy_of_kine},
    // The disk was set back or is missing.
    {"behind its backup", {backup_has_later_writes}, behind_backup},
};

}  // namespace

std::optional<StartRefusal> judge_start(const StartFacts& facts) {
  const auto* row = base::find_case(kStartRule, facts);
  if (row == nullptr || row->outcome == kServe) return std::nullopt;
  const Objection objection = row->outcome(facts);
  std::string code = absl::StrFormat("%08x", base::crc32c(0, objection.accident));
  std::string message = absl::StrCat(objection.evidence_and_remedy, ". To ", objection.if_accepted,
                                     ", add --accept-store=", code);
  return StartRefusal{row->name, std::move(message), std::move(code), objection.gives_up};
}

}  // namespace keelson::main
