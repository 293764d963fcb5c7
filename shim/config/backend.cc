#include "shim/config/backend.h"

#include <algorithm>
#include <cctype>
#include <map>

#include "api/base/mysql_dsn.h"
#include "api/base/passwords.h"
#include "api/base/status.h"
#include "api/base/url.h"
#include "shim/config/conninfo.h"
#include "shim/config/database_tls.h"
#include "shim/config/mask.h"
#include "shim/config/store_url.h"
#include "shim/config/text.h"

namespace keelson::config {

namespace {

constexpr uint64_t kLeastConnections = 4, kMostConnections = 1000;

// Flags of one backend beside another are mistakes: they would have no effect.
std::string check_foreign(const Values& values) {
  const base::BackendTraits backend = base::traits(values.backend());
  constexpr std::string_view kRemoteOnly[] = {"backend-schema", "backend-max-connections",
                                              "backend-ca-file", "backend-cert-file",
                                              "backend-key-file"};
  for (std::string_view flag : kRemoteOnly) {
    if (values.is_set(flag) && !backend.remote) {
      return "--" + std::string(flag) +
             " requires --backend=postgres or mysql, but the backend is " + backend.name;
    }
  }
  if (values.is_set("backend-listen") && values.backend() != base::Backend::kPostgres)
    return "--backend-listen requires --backend=postgres, but the backend is " +
           std::string(backend.name);
  if (values.is_set("backend-url") && !values.text("backend-url").empty() && !backend.sql) {
    return "--backend-url requires --backend=postgres, mysql or sqlite, but the backend is " +
           std::string(backend.name);
  }
  return "";
}

// "scheme" of "scheme://..."; "" without one.
std::string scheme_of(std::string_view url) {
  const std::string_view scheme = base::take_url_scheme(url).value_or("");
  bool valid = std::all_of(scheme.begin(), scheme.end(), [](unsigned char c) {
    return std::isalnum(c) != 0 || c == '+' || c == '-' || c == '.';
  });
  return valid ? std::string(scheme) : "";
}

std::string_view path_of(std::string_view url) {
  base::take_url_scheme(url);
  url.remove_prefix(std::min(url.size(), url.find('/')));
  return url.substr(0, url.find('?'));
}

std::string read_sqlite(Config& config, std::vector<Note>& notes) {
  const std::string& text = config.values.text("backend-url");
  const absl::StatusOr<StoreUrl> url = parse_store_url(text, config.data_dir);
  if (!url.ok() || url->backend != base::Backend::kSqlite) {
    return "with --backend=sqlite, --backend-url must have the form sqlite:///path/to/file";
  }
  const bool as_kine = config.values.is_set("endpoint");
  if (!url->ignored.empty()) {
    notes.push_back(
        {base::LogLevel::kWarn,
         std::string("ignoring SQLite parameters in ") + (as_kine ? "--endpoint" : "--backend-url"),
         {{"parameters", masked(url->ignored)}}});
  }
  config.sql.url =
      url->default_file || url->kine_place.empty() ? url->places.front() : url->kine_place;
  // Without any URL, kine's default file is of no concern.
  if (!text.empty() || as_kine) config.sql.places = url->places;
  return "";
}

// With TLS files, `url` becomes the keyword=value form of its parameters and those files.
std::string add_tls(const Values& values, std::string& url) {
  std::map<std::string, std::string> parameters;
  const std::string error = read_conninfo(url, parameters);
  if (!error.empty()) return "cannot parse --backend-url: " + error;
  constexpr std::pair<std::string_view, std::string_view> kFiles[] = {
      {"backend-ca-file", "sslrootcert"},
      {"backend-cert-file", "sslcert"},
      {"backend-key-file", "sslkey"}};
  for (const auto& [flag, name] : kFiles) {
    if (values.text(flag).empty()) continue;
    if (parameters.contains(std::string(name))) {
      return "--" + std::string(flag) + " and " + std::string(name) +
             " in --backend-url conflict; set only one";
    }
    parameters.emplace(name, values.text(flag));
  }
  bool ca = !values.text("backend-ca-file").empty();
  bool cert = !values.text("backend-cert-file").empty();
  if (cert != !values.text("backend-key-file").empty()) {
    return "--backend-cert-file and --backend-key-file must be set together";
  }
  if (!ca && !cert) return "";
  // The backend keeps such a password out of its errors only while it is in a URI.
  if (is_postgres_uri(url) &&
      base::is_rest_of_password(path_of(url), parameters.contains("user"))) {
    return "cannot parse --backend-url: write / as %2F in the password, and @ as %40 in the "
           "database's name";
  }
  std::string& mode = parameters["sslmode"];
  if (mode == "disable" || mode == "allow" || mode == "prefer") {
    return "sslmode=" + mode +
           " in --backend-url may send data unencrypted; with --backend-ca-file or "
           "--backend-cert-file it must be require, verify-ca or verify-full";
  }
  if (mode.empty() && !ca && !parameters.contains("sslrootcert")) {
    return "--backend-cert-file requires --backend-ca-file to verify the database server, or an "
           "explicit sslmode in "
           "--backend-url";
  }
  if (mode.empty()) mode = "verify-full";
  url = write_conninfo(parameters);
  return "";
}

absl::Status read_schema(const StoreUrl& url, Config& config, std::vector<Note>& notes) {
  if (config.values.is_set("backend-schema")) {
    config.sql.schema = config.values.text("backend-schema");
    return check_schema(config.sql.schema);
  }
  if (!url.schema_in_options) {
    KEELSON_ASSIGN_OR_RETURN(config.sql.schema, default_schema(url));
    return absl::OkStatus();
  }
  // Without a schema, main::locate_store() accepts only a store that an earlier release may have
  // created with this URL.
  config.sql.schema.clear();
  notes.push_back(problem(
      "the search_path in the URL's options does not separate clusters, which all use the schema "
      "keelson",
      {"search-path", url.schema},
      "If that schema holds this cluster's store, pass --backend-schema=keelson. Give every other "
      "cluster in the database its own --backend-schema."));
  return absl::OkStatus();
}

// Never more are made, so there is nothing that a larger number could bound.
std::string check_connections(const Values& values) {
  const uint64_t connections = values.number("backend-max-connections");
  if (connections >= kLeastConnections && connections <= kMostConnections) return "";
  return "--backend-max-connections=" + std::to_string(connections) +
         " must be between 4 and 1000: log writes, log reads, read barriers and checkpoints each "
         "need a connection";
}

std::string read_postgres(Config& config, std::vector<Note>& notes) {
  const Values& values = config.values;
  const std::string& text = values.text("backend-url");
  if (text.empty()) {
    return "--backend=postgres requires --backend-url=postgres://user:password@host:port/database";
  }
  std::string scheme = scheme_of(text);
  if (!scheme.empty() && !is_postgres_uri(text)) {
    return "--backend-url starts with " + scheme +
           "://, but --backend=postgres requires postgres://";
  }
  const bool as_kine = values.is_set("endpoint");
  absl::StatusOr<StoreUrl> url = parse_store_url(as_kine ? text : "postgres:" + text, "");
  if (!url.ok()) return base::error_text(url.status());
  std::string error = add_tls(values, url->kine_place);
  for (std::string& place : url->places) {
    if (error.empty()) error = add_tls(values, place);
    if (!as_kine) place = with_tls_off_loopback(place);
  }
  if (!error.empty()) return error;
  config.sql.url = as_kine ? url->kine_place : url->places.back();
  config.sql.places = url->places;
  if (!as_kine) std::ranges::reverse(config.sql.places);
  error = base::error_text(read_schema(*url, config, notes));
  if (!error.empty()) return error;
  config.sql.listen = values.boolean("backend-listen");
  return check_connections(values);
}

std::string read_mysql(Config& config) {
  const Values& values = config.values;
  const std::string& url = values.text("backend-url");
  if (!url.starts_with("mysql://"))
    return "--backend=mysql requires --backend-url=mysql://user:password@host:port/database";
  absl::StatusOr<base::MysqlDsn> dsn =
      base::parse_mysql_dsn(url, {values.text("backend-ca-file"), values.text("backend-cert-file"),
                                  values.text("backend-key-file")});
  if (!dsn.ok()) return base::error_text(dsn.status());
  const bool as_kine = values.is_set("endpoint");
  config.sql.mysql = as_kine ? *dsn : with_tls_off_loopback(*dsn);
  config.sql.schema = values.text("backend-schema");
  const absl::Status status = check_schema(config.sql.schema, base::Backend::kMysql);
  return status.ok() ? check_connections(values) : base::error_text(status);
}

}  // namespace

std::string read_backend(Config& config, std::vector<Note>& notes) {
  std::string error = check_foreign(config.values);
  if (!error.empty()) return error;
  switch (config.backend) {
    case base::Backend::kSqlite:
      return read_sqlite(config, notes);
    case base::Backend::kPostgres:
      return read_postgres(config, notes);
    case base::Backend::kMysql:
      return read_mysql(config);
    case base::Backend::kNative:
    case base::Backend::kMemory:
      break;
  }
  return "";
}

}  // namespace keelson::config
