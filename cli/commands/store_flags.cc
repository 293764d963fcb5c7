#include "cli/commands/store_flags.h"

#include <map>

#include "shim/config/conninfo.h"
#include "shim/config/database_tls.h"
#include "shim/config/store_url.h"

namespace keelson::cli {

namespace {

// The data directory of a server that has the same environment and no flag for it.
std::string default_data_dir(const Environment& environment) {
  const std::string directory = environment("ETCD_DATA_DIR"), name = environment("ETCD_NAME");
  return !directory.empty() ? directory : (name.empty() ? "default" : name) + ".etcd";
}

// Later errors show the place, in which a password can be found only if it is well-formed.
absl::Status read_address(base::Backend backend, const Environment& environment,
                          places::Endpoint& store) {
  if (backend == base::Backend::kPostgres) {
    std::map<std::string, std::string> parameters;
    return base::to_status(config::read_conninfo(store.place, parameters));
  }
  if (backend != base::Backend::kMysql) return absl::OkStatus();
  const base::MysqlTlsFiles files{environment("ETCD_BACKEND_CA_FILE"),
                                  environment("ETCD_BACKEND_CERT_FILE"),
                                  environment("ETCD_BACKEND_KEY_FILE")};
  KEELSON_ASSIGN_OR_RETURN(store.mysql, base::parse_mysql_dsn(store.place, files));
  return absl::OkStatus();
}

void require_tls_off_loopback(places::Endpoint& store) {
  if (store.kind == places::Kind::kMysql) store.mysql = config::with_tls_off_loopback(store.mysql);
  if (store.kind != places::Kind::kPostgres) return;
  store.place = config::with_tls_off_loopback(store.place);
  for (std::string& place : store.places) place = config::with_tls_off_loopback(place);
}

}  // namespace

absl::StatusOr<places::Endpoint> parse_store_url(const std::string& text, const FlagValues& flags,
                                                 const Environment& environment,
                                                 bool is_destination) {
  using places::Kind;
  constexpr std::string_view kKine = "kine-", kLitestream = "kine-litestream";
  const bool kine = text.starts_with(kKine);
  std::string rest = text.substr(kine ? kKine.size() : 0);
  // Litestream replicates an ordinary SQLite file of kine.
  if (text.starts_with(kLitestream)) rest = "sqlite" + text.substr(kLitestream.size());
  const absl::StatusOr<config::StoreUrl> url =
      config::parse_store_url(rest, default_data_dir(environment));
  places::Endpoint out;
  if (absl::IsNotFound(url.status())) {
    KEELSON_RETURN_IF_ERROR(places::parse(text, out));
    return out;
  }
  if (absl::IsUnimplemented(url.status())) {
    return absl::InvalidArgumentError(base::error_text(url.status()) + "; the store " +
                                      base::error_text(places::parse(text, out)));
  }
  KEELSON_RETURN_IF_ERROR(url.status());
  if (!base::traits(url->backend).durable || (kine && url->kine_place.empty())) {
    return absl::InvalidArgumentError("an in-memory database exists only inside its server");
  }
  // A server would look in its data directory, or at kine's default file.
  if (is_destination && url->default_file && url->kine_place != config::kKineDefaultFile)
    return absl::InvalidArgumentError("an SQLite URL with parameters must name a file");
  switch (url->backend) {
    case base::Backend::kSqlite:
      out = {kine ? Kind::kKineSqlite : Kind::kSqlite, url->kine_place};
      break;
    case base::Backend::kPostgres:
      out = {kine ? Kind::kKinePostgres : Kind::kPostgres,
             kine ? url->kine_place : url->places.back()};
      break;
    case base::Backend::kMysql:
      out = {kine ? Kind::kKineMysql : Kind::kMysql, url->kine_place};
      break;
    case base::Backend::kNative:
    case base::Backend::kMemory:
      return absl::InternalError("the URL does not name a SQL database");
  }
  KEELSON_RETURN_IF_ERROR(read_address(url->backend, environment, out));
  if (kine) return out;
  if (out.kind == Kind::kMysql)
    KEELSON_RETURN_IF_ERROR(config::check_schema(flags.text("backend-schema"), url->backend));
  if (out.place.empty()) out.place = url->places.front();
  if (url->places.size() > 1) out.places = url->places;
  require_tls_off_loopback(out);
  if (url->schema.empty() || flags.is_set("backend-schema")) return out;
  // Like the server, read the store that an earlier release created with this URL.
  if (url->schema_in_options && !is_destination) return out;
  KEELSON_ASSIGN_OR_RETURN(out.schema, config::default_schema(*url));
  return out;
}

absl::StatusOr<places::Endpoint> parse_store(const FlagValues& flags,
                                             const Environment& environment,
                                             std::string_view name) {
  const std::string flag = "--" + std::string(name);
  const std::string variable = name == "from" ? "KEELSON_MIGRATE_FROM" : "KEELSON_MIGRATE_TO";
  const std::string text = flags.is_set(name) ? flags.text(name) : environment(variable);
  if (text.empty()) return usage_error(flag + " is required");
  absl::StatusOr<places::Endpoint> out = parse_store_url(text, flags, environment, name == "to");
  if (!out.ok()) return usage_error(flag + ": " + base::error_text(out.status()));
  return out;
}

absl::StatusOr<migrate::Options> parse_source(const FlagValues& flags,
                                              const Environment& environment) {
  migrate::Options out;
  KEELSON_ASSIGN_OR_RETURN(out.from, parse_store(flags, environment, "from"));
  out.skip_hash_check = flags.boolean("skip-hash-check");
  out.wal_dir = flags.text("wal-dir");
  if (!out.wal_dir.empty() && out.from.kind != places::Kind::kNative) {
    return usage_error("--wal-dir requires --from=native:DIR");
  }
  out.encryption.file = flags.text("encryption-config");
  out.encryption.storage_prefix = flags.text("encryption-prefix");
  out.postgres_schema = flags.text("backend-schema");
  out.while_in_use = flags.boolean("while-in-use");
  if (out.while_in_use && !is_kine(out.from.kind) && out.from.kind != places::Kind::kEtcd) {
    return usage_error(
        "--while-in-use requires an etcd, kine-sqlite, kine-postgres or kine-mysql source");
  }
  return out;
}

}  // namespace keelson::cli
