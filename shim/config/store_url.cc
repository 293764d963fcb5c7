#include "shim/config/store_url.h"

#include <algorithm>
#include <map>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_replace.h"
#include "api/base/mysql_dsn.h"
#include "api/base/status.h"
#include "api/base/url.h"
#include "shim/config/conninfo.h"
#include "shim/config/text.h"

namespace keelson::config {

namespace {

constexpr size_t kNoMatch = std::string_view::npos;

std::string_view up_to_any(std::string_view text, std::string_view delimiters) {
  return text.substr(0, text.find_first_of(delimiters));
}

bool consume(std::string_view& text, std::string_view prefix) {
  if (!text.starts_with(prefix)) return false;
  text.remove_prefix(prefix.size());
  return true;
}

std::string in_lower_case(std::string_view text) {
  return absl::AsciiStrToLower(std::string(text));
}

void add_place(StoreUrl& url, std::string_view place) {
  if (std::ranges::find(url.places, place) == url.places.end()) url.places.emplace_back(place);
}

// go-sqlite3 cuts the parameters off a plain name, and passes a file: URI on to SQLite
// (https://www.sqlite.org/uri.html).
std::string file_of_dsn(std::string_view dsn) {
  if (dsn.empty()) return std::string(kKineDefaultFile);
  if (!consume(dsn, "file:")) return std::string(dsn.substr(0, dsn.find('?', 1)));
  if (dsn.starts_with("///")) dsn.remove_prefix(2);
  if (dsn.starts_with("//localhost/")) consume(dsn, "//localhost");
  return base::unescape_uri(up_to_any(dsn, "?#"));
}

absl::StatusOr<StoreUrl> parse_sqlite_dsn(std::string_view dsn, const std::string& data_dir) {
  StoreUrl out;
  // Earlier servers did not decode a URI, and earlier subcommands took the whole text for the name.
  std::string_view undecoded = up_to_any(dsn, "?");
  consume(undecoded, "file:");
  // Every other name has been a file, even if SQLite takes it for a temporary database.
  out.backend = undecoded == ":memory:" ? base::Backend::kMemory : base::Backend::kSqlite;
  if (out.backend == base::Backend::kMemory) return out;
  if (undecoded.ends_with('/')) {
    return absl::InvalidArgumentError("an SQLite URL must name a file, not a directory");
  }
  if (const size_t query = dsn.find('?'); query != kNoMatch) out.ignored = dsn.substr(query + 1);
  out.kine_place = file_of_dsn(dsn);
  if (out.kine_place == ":memory:" || out.kine_place.ends_with('/')) out.kine_place.clear();
  out.default_file = undecoded.empty();
  add_place(out, out.default_file ? data_dir + "/keelson.sqlite" : std::string(undecoded));
  if (!out.kine_place.empty()) add_place(out, out.kine_place);
  if (!dsn.empty()) add_place(out, dsn);
  return out;
}

// The length of "user:password@", or 0. kine allows @ in a password, and libpq allows ?.
size_t credentials_length(std::string_view dsn) {
  std::string_view authority = up_to_any(dsn, "/");
  const std::string_view head = up_to_any(authority, "?");
  const size_t colon = head.rfind(':');
  const bool head_is_address = colon == kNoMatch || head.ends_with(']') ||
                               head.find_first_not_of("0123456789", colon + 1) == kNoMatch;
  const bool has_query = authority.find('=', head.size()) < authority.find('@', head.size());
  if (head.find('@') != kNoMatch || (head_is_address && has_query)) authority = head;
  const size_t at = authority.rfind('@');
  return at == kNoMatch ? 0 : at + 1;
}

// kine's driver, pgx, sends a parameter that it does not know to the server as a setting. Names
// that cannot be settings, such as a misspelt sslmode, are left for libpq to refuse.
bool is_server_setting(std::string_view name) {
  constexpr std::string_view kOneWord[] = {"timezone", "datestyle", "intervalstyle",
                                           "role",     "jit",       "geqo"};
  // Options of pgx and of newer versions of libpq.
  if (name == "require_auth" || name.ends_with("_protocol_version")) return false;
  const std::string lower = in_lower_case(name);
  if (lower.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789_.") != kNoMatch) return false;
  if (lower.find_first_of("_.") == kNoMatch) return std::ranges::count(kOneWord, lower) > 0;
  std::map<std::string, std::string> parsed;
  return !read_conninfo(std::string(name) + "=x", parsed).empty();
}

std::string schema_of_search_path(std::string_view path) {
  std::string_view first = trim(up_to_any(path, ","));
  const bool in_quotes = consume(first, "\"");
  const std::string name = in_quotes ? std::string(up_to_any(first, "\"")) : in_lower_case(first);
  return name == "$user" ? "" : name;  // as in PostgreSQL's default path
}

// PostgreSQL splits the options at unescaped spaces, and takes -c NAME=VALUE and --NAME=VALUE.
std::string search_path_in_options(std::string_view options) {
  std::vector<std::string> words(1);
  for (size_t i = 0; i < options.size(); ++i) {
    if (absl::ascii_isspace(options[i])) {
      words.emplace_back();
      continue;
    }
    if (options[i] == '\\' && i + 1 < options.size()) ++i;
    words.back() += options[i];
  }
  std::string path;
  for (std::string_view word : words) {
    if (!consume(word, "-c")) consume(word, "--");
    const std::string name = in_lower_case(word.substr(0, word.find('=') + 1));
    if (name == "search_path=" || name == "search-path=") path = word.substr(name.size());
  }
  return path;
}

void read_schema_in_options(StoreUrl& url) {
  std::map<std::string, std::string> parameters;
  // A malformed string is reported when it is used.
  if (!url.schema.empty() || !read_conninfo(url.places.back(), parameters).empty()) return;
  const std::string schema = schema_of_search_path(search_path_in_options(parameters["options"]));
  // These lead where a URL without a search_path does.
  if (schema.empty() || schema == "public" || schema == kDefaultSchema) return;
  url.schema = schema;
  url.schema_in_options = true;
}

struct LibpqQuery {
  std::string text;  // "" or "?..."
  bool names_database = false;
  std::string schema;
};

LibpqQuery translate_query(std::string_view query) {
  constexpr std::string_view kPgxTuning[] = {"default_query_exec_mode", "statement_cache_capacity",
                                             "description_cache_capacity", "statement_cache_mode",
                                             "prefer_simple_protocol"};
  // Options of pgx and of newer versions of libpq, with the value that every version behaves as.
  constexpr std::string_view kDefaults[] = {"sslnegotiation=postgres",
                                            "require_auth=", "min_protocol_version=3.0",
                                            "max_protocol_version=3.0"};
  LibpqQuery out;
  std::vector<std::string> kept;
  std::string options, settings;
  for (const std::string_view item : split(query, '&')) {
    const std::string_view name = up_to_any(item, "=");
    const std::string_view value = item.substr(std::min(item.size(), name.size() + 1));
    if (item.empty() || std::ranges::count(kPgxTuning, name) > 0) continue;
    if (std::ranges::count(kDefaults, item) > 0) continue;
    if (name == "database" || name == "dbname") {
      out.names_database = true;
      kept.push_back("dbname=" + std::string(value));
    } else if (name != item && is_server_setting(name)) {
      // Only kine has accepted these, and it reads + as a space.
      const std::string plain = base::unescape_uri(value, ' ');
      if (in_lower_case(name) == "search_path") out.schema = schema_of_search_path(plain);
      settings += " -c " + std::string(name) + "=" +
                  absl::StrReplaceAll(plain, {{"\\", "\\\\"}, {" ", "\\ "}});
    } else if (name == item) {
      kept.emplace_back(item);
    } else {
      // Unlike kine, libpq refuses = in a value and keeps +, as a time zone or password may need.
      std::string escaped = absl::StrReplaceAll(std::string(value), {{"=", "%3D"}});
      if (name == "options") {
        absl::StrReplaceAll({{"+-", "%20-"}}, &escaped);
        absl::StrReplaceAll({{"-c+", "-c%20"}}, &escaped);
        options = base::unescape_uri(escaped);
      }
      kept.push_back(std::string(name) + "=" + escaped);
    }
  }
  if (!settings.empty()) {
    std::erase_if(kept, [](const std::string& item) { return item.starts_with("options="); });
    kept.push_back("options=" + base::percent_encode(trim(options + settings), "_-./"));
  }
  if (!kept.empty()) out.text = "?" + absl::StrJoin(kept, "&");
  return out;
}

// kine converts the database's name to lower case, and defaults to "kubernetes". libpq keeps the
// case, and defaults to the user's name.
StoreUrl parse_postgres_dsn(std::string_view dsn) {
  StoreUrl out;
  out.backend = base::Backend::kPostgres;
  const bool empty = dsn.empty();
  std::string server = "postgres://";
  if (const size_t length = credentials_length(dsn); length > 0) {
    server += absl::StrReplaceAll(std::string(dsn.substr(0, length - 1)), {{"@", "%40"}}) + "@";
    dsn.remove_prefix(length);
  }
  const std::string_view address = up_to_any(dsn, "?"), hosts = up_to_any(address, "/");
  const std::string_view path = address.substr(hosts.size());
  const LibpqQuery query = translate_query(dsn.substr(std::min(dsn.size(), address.size() + 1)));
  server += hosts;
  add_place(out, server + (path.size() > 1 ? in_lower_case(path) : "/kubernetes") + query.text);
  out.kine_place = empty ? "postgres://postgres:postgres@localhost/kubernetes" : out.places[0];
  add_place(out, out.kine_place);
  if (!query.names_database) {
    // Without the slash, libpq takes an @ in the parameters for the end of a password.
    const bool slash = path.empty() && query.text.find('@') != kNoMatch;
    add_place(out, server + std::string(slash ? "/" : path) + query.text);
  }
  out.schema = query.schema;
  read_schema_in_options(out);
  return out;
}

absl::Status refuse_scheme(std::string_view scheme) {
  constexpr std::pair<std::string_view, std::string_view> kOthers[] = {{"nats", "NATS"},
                                                                       {"jetstream", "NATS"},
                                                                       {"dqlite", "dqlite"},
                                                                       {"t4", "t4"},
                                                                       {"litestream", "Litestream"},
                                                                       {"http", "another etcd"},
                                                                       {"https", "another etcd"},
                                                                       {"unix", "another etcd"},
                                                                       {"unixs", "another etcd"}};
  for (const auto& [theirs, name] : kOthers) {
    if (scheme != theirs) continue;
    return absl::UnimplementedError(std::string(scheme) +
                                    "://... is not supported: Keelson cannot store data in " +
                                    std::string(name));
  }
  return absl::NotFoundError("unknown scheme");
}

}  // namespace

absl::StatusOr<StoreUrl> parse_store_url(std::string_view text, const std::string& data_dir) {
  if (text.empty() || text == "sqlite") text = "sqlite://";
  const std::string_view scheme = up_to_any(text, ":");
  if (scheme == text) return refuse_scheme("");
  std::string_view rest = text.substr(scheme.size() + 1);
  const bool slashes = consume(rest, "//");
  const bool postgres = scheme == "postgres" || scheme == "postgresql";
  StoreUrl out;
  if (scheme == "memory" && slashes) {
    out.backend = base::Backend::kMemory;
    return out;
  }
  if (scheme == "mysql") {
    out.backend = base::Backend::kMysql;
    out.kine_place = rest.starts_with("mysql://") ? rest : "mysql://" + std::string(rest);
    out.places = {out.kine_place};
    KEELSON_RETURN_IF_ERROR(base::parse_mysql_dsn(out.kine_place).status());
    return out;
  }
  if (scheme != "sqlite" && !postgres) return refuse_scheme(scheme);
  if (!slashes && rest.empty()) {
    return absl::InvalidArgumentError("missing path or address after " + std::string(scheme) + ":");
  }
  if (!postgres) return parse_sqlite_dsn(rest, data_dir);
  if (slashes) return parse_postgres_dsn(rest);
  if (is_postgres_uri(rest)) return parse_postgres_dsn(rest.substr(rest.find("//") + 2));
  out.backend = base::Backend::kPostgres;  // libpq's keyword=value form
  out.kine_place = rest;
  out.places = {out.kine_place};
  read_schema_in_options(out);
  return out;
}

absl::StatusOr<std::string> default_schema(const StoreUrl& url) {
  if (url.schema.empty()) return std::string(kDefaultSchema);
  if (!url.schema_in_options && check_schema(url.schema).ok()) return url.schema;
  return absl::InvalidArgumentError(
      "the URL's search_path starts with " + quoted(url.schema) + ", which " +
      (url.schema_in_options ? "does not select Keelson's schema when it is set in options"
                             : "is not a valid name for Keelson's schema") +
      ": pass --backend-schema, with a different name for each cluster in the database");
}

absl::Status check_schema(std::string_view name, base::Backend backend) {
  // A name in MySQL has at most 64 characters, with the table's own and that of its constraint.
  if (backend == base::Backend::kMysql && name.size() > 40)
    return absl::InvalidArgumentError("--backend-schema may have at most 40 characters on MySQL");
  if (name.empty() || name.size() > 63 || absl::ascii_isdigit(name[0]) ||
      name.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789_") != kNoMatch) {
    return absl::InvalidArgumentError(
        "--backend-schema=" + quoted(name) +
        " must consist of 1 to 63 lower-case letters, digits and underscores, and must not start "
        "with a digit");
  }
  if (!name.starts_with("pg_")) return absl::OkStatus();
  return absl::InvalidArgumentError("--backend-schema=" + quoted(name) +
                                    " is invalid: PostgreSQL reserves the prefix pg_");
}

}  // namespace keelson::config
