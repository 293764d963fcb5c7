// The configuration of one server, and how it comes about: flags, ETCD_* variables and a YAML file
// with etcd's precedence, checks and exit codes.
#pragma once

#include <functional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "api/base/backend.h"
#include "api/base/clock.h"
#include "api/base/limits.h"
#include "api/base/log.h"
#include "api/base/mysql_dsn.h"
#include "shim/config/auto_compaction.h"
#include "shim/config/discovery.h"
#include "shim/config/values.h"

namespace keelson::config {

struct ClientTls {
  std::string cert_file, key_file, trusted_ca_file, crl_file;
  bool client_cert_auth = false;
  std::vector<std::string> allowed_common_names, allowed_hostnames, cipher_suites;
  std::string min_version, max_version;
  bool auto_tls = false;           // a certificate of our own where none is given
  uint64_t self_signed_years = 1;  // its validity
};

// The same for other members, which this one also goes to.
struct PeerTls : ClientTls {
  std::string client_cert_file, client_key_file;  // shown there; "": the server's
  bool check_origin = true;                       // of members that come, see transport::TlsOptions
  std::string server_name;                        // that they have to prove; "": their host
};

struct LogConfig {
  base::LogLevel level = base::LogLevel::kInfo;
  bool console = false;
  std::vector<std::string> outputs;
  bool rotate = false;
  uint64_t rotate_max_size_mb = 100, rotate_max_age_days = 0, rotate_max_backups = 0;
  bool rotate_local_time = false;
  bool rotate_compress = false;
};

// Of --initial-cluster.
struct InitialMember {
  std::string name;
  std::vector<std::string> peer_urls;  // sorted
};

// Of the SQL backends.
struct SqlConfig {
  // postgres: all that libpq is told, with the TLS files and the password; never log it. sqlite:
  // the path of the file.
  std::string url;
  base::MysqlDsn mysql;  // instead of `url`, with the TLS files
  std::string schema;    // a plain identifier; in MySQL, the prefix of the tables
  bool listen = true;    // NOTIFY wakes readers; else they poll
  // What the URL can mean, `url` included, in order of preference; see store_url.h.
  std::vector<std::string> places;
};

// A flag has a field here only if this module derives or adjusts it. Read the others from `values`.
struct Config {
  std::string name, data_dir;
  base::Backend backend = base::Backend::kNative;
  SqlConfig sql;
  std::vector<Url> listen_client, listen_client_http, listen_metrics, listen_peer, listen_console;
  std::vector<Url> advertise_client, advertise_peer;
  std::string initial_cluster, cluster_token;
  Discovery discovery;
  base::Duration heartbeat{0}, election_timeout{0};
  base::Limits limits;
  base::Duration watch_progress_interval{0};  // never 0
  ClientTls tls;
  PeerTls peer_tls;
  LogConfig log;
  AutoCompaction auto_compaction;
  std::vector<std::pair<std::string, bool>> gates;  // all of them, resolved, as in gate_table()
  Values values;

  bool gate(std::string_view which) const;
  // --auto-tls has something to do: an https address, and no certificate for it.
  bool makes_certificate() const;
  // etcd's shortest lease in seconds: one and a half election timeouts, rounded up.
  int64_t min_lease_ttl_seconds() const;
};

// A log record to write once there is a logger. At most two fields.
struct Note {
  base::LogLevel level;
  std::string message;
  std::vector<std::pair<std::string_view, std::string>> fields;
  // What the operator should do. `keelson doctor` reports the notes that have it.
  std::string advice = {};
  bool may_be_intended = false;  // then the doctor only informs
};

// A warning for the log and the doctor. `subject` is a field that names the setting; it must hold
// no secret.
inline Note problem(std::string message, std::pair<std::string_view, std::string> subject,
                    std::string advice) {
  return {base::LogLevel::kWarn, std::move(message), {std::move(subject)}, std::move(advice)};
}

struct Sources {
  std::string program;                 // the name or path that it was called by
  std::vector<std::string> arguments;  // without the program's name
  std::vector<std::pair<std::string, std::string>> environment;  // all of it
  // Reads a file; returns "" or an error like "open /nope: no such file or directory".
  std::function<std::string(const std::string& path, std::string& contents)> read_file;
};

struct Outcome {
  int exit_code = -1;       // -1: go on with `config`
  std::string out, err;     // for stdout and stderr
  bool show_help = false;   // the caller prints the help to stdout
  bool show_usage = false;  // the caller prints the usage after `err`
  std::vector<Note> notes;  // for the log, in order
  Config config;
};

// Pure but for read_file.
Outcome load(const Sources& sources);

// What a member without data must find right before it makes a cluster or joins one:
// --initial-cluster names this member, with its own addresses, and no address twice. Gives all
// members. Returns "" or an error in etcd's words. Where this member's URLs there are spelled
// differently from the advertised ones, `is_own` decides whether they mean the same addresses.
std::string check_bootstrap(
    const Config& config, std::vector<InitialMember>& members,
    const std::function<bool(const std::vector<std::string>& urls)>& is_own = nullptr);

// "https" client addresses need a key and a certificate. "" or an error in etcd's words.
std::string check_listeners(const Config& config);

}  // namespace keelson::config
