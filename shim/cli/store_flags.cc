#include "shim/cli/store_flags.h"

#include "shim/config/conninfo.h"
#include "shim/config/kine.h"

namespace keelson::cli {

std::string without_trailing_slashes(std::string text) {
  while (text.ends_with('/')) text.pop_back();
  return text;
}

bool is_kine(const migrate::Endpoint& store) {
  return store.kind == migrate::Kind::kKineSqlite || store.kind == migrate::Kind::kKinePostgres;
}

absl::StatusOr<migrate::Endpoint> parse_store(const FlagValues& flags,
                                              const Environment& environment,
                                              std::string_view name) {
  const std::string flag = "--" + std::string(name);
  const std::string variable = name == "from" ? "KEELSON_MIGRATE_FROM" : "KEELSON_MIGRATE_TO";
  const std::string text = flags.is_set(name) ? flags.text(name) : environment(variable);
  if (text.empty()) return usage_error(flag + " is required");
  migrate::Endpoint out;
  if (const absl::Status status = migrate::parse(text, out); !status.ok()) {
    return usage_error(flag + ": " + base::error_text(status));
  }
  // Users paste kine's --endpoint, so interpret it as kine does.
  if (out.kind == migrate::Kind::kKineSqlite) out.place = config::kine_file(out.place);
  if (out.kind == migrate::Kind::kKinePostgres && config::is_postgres_uri(out.place)) {
    out.place = config::kine_database(out.place);
  }
  return out;
}

absl::StatusOr<migrate::Options> parse_source(const FlagValues& flags,
                                              const Environment& environment) {
  migrate::Options out;
  KEELSON_ASSIGN_OR_RETURN(out.from, parse_store(flags, environment, "from"));
  out.skip_hash_check = flags.boolean("skip-hash-check");
  out.wal_dir = flags.text("wal-dir");
  if (!out.wal_dir.empty() && out.from.kind != migrate::Kind::kNative) {
    return usage_error("--wal-dir requires --from=native:DIR");
  }
  out.encryption.file = flags.text("encryption-config");
  out.encryption.storage_prefix = without_trailing_slashes(flags.text("encryption-prefix"));
  out.postgres_schema = flags.text("backend-schema");
  out.while_in_use = flags.boolean("while-in-use");
  if (out.while_in_use && !is_kine(out.from)) {
    return usage_error("--while-in-use requires a kine-sqlite or kine-postgres source");
  }
  return out;
}

}  // namespace keelson::cli
