#include "cli/commands/bump_revision.h"

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "backends/places/locate.h"
#include "backends/sql/tables/older_instances.h"
#include "backends/sql/tables/schema.h"
#include "backends/sql/tables/server_record.h"
#include "cli/commands/output.h"
#include "cli/commands/runtime.h"
#include "cli/commands/store_flags.h"
#include "cli/migrate/sql_place.h"
#include "shim/os/identity.h"

namespace keelson::cli {

namespace {

absl::StatusOr<places::Endpoint> parse_sql_store(const FlagValues& flags) {
  const std::string text = flags.is_set("backend-url") ? flags.text("backend-url")
                                                       : process_environment("ETCD_BACKEND_URL");
  if (text.empty()) return usage_error("--backend-url is required");
  absl::StatusOr<places::Endpoint> store = parse_store_url(text, flags, process_environment, false);
  using enum places::Kind;
  if (store.ok() && (store->kind == kSqlite || store->kind == kPostgres || store->kind == kMysql))
    return store;
  return usage_error("--backend-url must be a valid postgres://, mysql:// or sqlite:// URL");
}

}  // namespace

absl::Status run_bump_revision(const FlagValues& flags) {
  constexpr int64_t kMaxAmount = 1'000'000'000'000'000;
  KEELSON_ASSIGN_OR_RETURN(places::Endpoint store, parse_sql_store(flags));
  int64_t amount = 0;
  if (flags.is_set("by") &&
      (!absl::SimpleAtoi(flags.text("by"), &amount) || amount <= 0 || amount > kMaxAmount))
    return usage_error(absl::StrCat("--by must be a number from 1 to ", kMaxAmount));
  Runtime runtime;
  KEELSON_RETURN_IF_ERROR(runtime.start());
  migrate::Parts parts = runtime.parts();
  // A server that did not find its own file in the record would bump the revision again.
  parts.identify_file = os::inode_identity;
  const std::string schema = flags.text("backend-schema");
  KEELSON_RETURN_IF_ERROR(places::locate(store, schema, parts.files));
  KEELSON_ASSIGN_OR_RETURN(const migrate::SqlPlace at, migrate::open_sql(store, schema, parts));
  KEELSON_ASSIGN_OR_RETURN(const int64_t version, sql::read_schema_version(*at.session));
  if (version == 0) return absl::NotFoundError(shown(store) + " has no Keelson tables");
  KEELSON_RETURN_IF_ERROR(sql::prepare_schema(*at.session, parts.random));
  KEELSON_RETURN_IF_ERROR(sql::refuse_older_instances(*at.database, *at.session, parts.threads));
  KEELSON_ASSIGN_OR_RETURN(amount, sql::bump_revision(*at.session, amount));
  print_message(absl::StrCat("bumped the revision of ", shown(store), " by ", amount));
  return absl::OkStatus();
}

}  // namespace keelson::cli
