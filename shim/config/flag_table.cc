#include "shim/config/flag_table.h"

#include <cctype>
#include <vector>

#include "shim/config/extension_flags.h"
#include "shim/config/removed_flags.h"

namespace keelson::config {

namespace {

using enum FlagType;
using enum Handling;
using enum FlagGroup;

constexpr std::string_view kObsolete = "No effect: etcd ignores this flag too.";

constexpr FlagSpec kFlags[] = {
    {"backend-batch-interval", kDuration, "0s", "backend-batch-interval", kWarned, kMember,
     "No effect: writes reach the database file within seconds, in checkpoints."},
    {"backend-batch-limit", kInt, "0", "backend-batch-limit", kWarned, kMember,
     "No effect: writes reach the database file within seconds, in checkpoints."},
    {"backend-bbolt-freelist-type", kString, "", "backend-bbolt-freelist-type", kWarned, kMember,
     "No effect: Keelson reuses free pages of the database file without bbolt's freelist."},
    {"data-dir", kString, "", "data-dir", kBuilt, kMember,
     "Data directory. If empty, NAME.etcd is used, where NAME is the value of --name."},
    {"election-timeout", kMilliseconds, "1000", "election-timeout", kBuilt, kMember,
     "Raft election timeout in milliseconds. It must be at least 5 heartbeat intervals and at most "
     "50000. The minimum lease TTL is 1.5 times this value, rounded up to seconds."},
    {"enable-grpc-gateway", kBool, "true", "enable-grpc-gateway", kBuilt, kMember,
     "Serve the API as JSON over HTTP, under /v3/."},
    {"feature-gates", kGates, "", "feature-gates", kBuilt, kMember,
     "Feature gates to enable or disable. InitialCorruptCheck, CompactHashCheck, LeaseCheckpoint, "
     "LeaseCheckpointPersist, PriorityRequest, SetMemberLocalAddr, AllAlpha and AllBeta are "
     "supported. Three gates have nothing to control: FastLeaseKeepAlive (a renewal always sees "
     "all acknowledged writes), StopGRPCServiceOnDefrag (defragmentation blocks no requests) and "
     "TxnModeWriteWithSharedBuffer (there is no bbolt read buffer)."},
    {"grpc-keepalive-interval", kDuration, "2h0m0s", "grpc-keepalive-interval", kBuilt, kMember,
     "Interval between keepalive pings on an idle client connection. 0 disables them."},
    {"grpc-keepalive-min-time", kDuration, "5s", "grpc-keepalive-min-time", kBuilt, kMember,
     "Minimum interval allowed between a client's keepalive pings."},
    {"grpc-keepalive-timeout", kDuration, "20s", "grpc-keepalive-timeout", kBuilt, kMember,
     "Time to wait for the response to a keepalive ping before closing the connection."},
    {"heartbeat-interval", kMilliseconds, "100", "heartbeat-interval", kBuilt, kMember,
     "Raft heartbeat interval in milliseconds."},
    {"initial-election-tick-advance", kBool, "true", "initial-election-tick-advance", kBuilt,
     kMember,
     "Shorten the first election timeout after startup, once a quorum is connected (native "
     "backend). Used only if set explicitly."},
    {"listen-client-http-urls", kUrls, "", "listen-client-http-urls", kBuilt, kMember,
     "URLs to listen on for HTTP requests only. If set, --listen-client-urls serves gRPC only."},
    {"listen-client-urls", kUrls, "http://localhost:2379", "listen-client-urls", kBuilt, kMember,
     "URLs to listen on for client requests. 0.0.0.0 and [::] mean all IPv4 and IPv6 addresses."},
    {"listen-peer-urls", kUrls, "http://localhost:2380", "listen-peer-urls", kBuilt, kMember,
     "URLs to listen on for peer traffic (native backend). A single-member cluster starts even if "
     "it cannot bind them."},
    {"max-concurrent-streams", kUint32, "4294967295", "max-concurrent-streams", kBuilt, kMember,
     "Maximum concurrent HTTP/2 streams per connection. 0 and values above 100000 mean 100000."},
    {"max-request-bytes", kBytes, "1572864", "max-request-bytes", kBuilt, kMember,
     "Maximum size of a write request in bytes."},
    {"max-snapshots", kUint, "5", "max-snapshots", kBuilt, kMember,
     "Maximum number of .snap files to retain (native backend). They are written only while the "
     "cluster version is below 3.7, and are also deleted with their WAL segments. 0 means no "
     "limit."},
    {"max-txn-ops", kUint, "128", "max-txn-ops", kBuilt, kMember,
     "Maximum number of entries in each of a transaction's compare, success and failure lists."},
    {"max-wals", kUint, "5", "max-wals", kBuilt, kMember,
     "Number of WAL segments to retain (native backend). Segments after the last checkpoint are "
     "always kept, and re-encryption deletes all older ones. 0 means no limit."},
    {"memory-mlock", kBool, "false", "memory-mlock", kBuilt, kMember,
     "Lock the server's memory into RAM, so that it is never swapped out. Freed memory is then "
     "reused, but not returned to the kernel. Without CAP_IPC_LOCK or an unlimited RLIMIT_MEMLOCK, "
     "the server logs a warning and locks nothing."},
    {"name", kString, "default", "name", kBuilt, kMember, "Name of this member."},
    {"quota-backend-bytes", kSignedBytes, "0", "quota-backend-bytes", kBuilt, kMember,
     "Storage quota in bytes for all uncompacted revisions. Exceeding it raises the NOSPACE alarm. "
     "If 0 or negative, only --memory-limit-bytes applies."},
    {"raft-read-timeout", kDuration, "5s", "", kBuilt, kMember,
     "Close a peer connection that sends nothing for this long. The minimum is 5s."},
    {"raft-write-timeout", kDuration, "5s", "", kBuilt, kMember,
     "Close a peer connection that accepts no data for this long. The minimum is 5s."},
    {"snapshot-catchup-entries", kUint64, "5000", "snapshot-catchup-entries", kBuilt, kMember,
     "Number of Raft log entries kept in memory for slow followers (native backend). Their total "
     "size is limited too. A follower that needs older entries receives a snapshot. 0 means the "
     "default."},
    {"snapshot-count", kUint64, "10000", "snapshot-count", kBuilt, kMember,
     "Save a checkpoint and record it in the WAL after this many log entries (native backend). "
     "Used only if set explicitly. Checkpoints by log size and age are always saved."},
    {"socket-reuse-address", kBool, "false", "socket-options.reuse-address", kBuilt, kMember,
     "Set SO_REUSEADDR on listeners. As in etcd, the option is set even without this flag."},
    {"socket-reuse-port", kBool, "false", "socket-options.reuse-port", kBuilt, kMember,
     "Set SO_REUSEPORT on listeners."},
    {"wal-dir", kString, "", "wal-dir", kBuilt, kMember,
     "Directory of the write-ahead log (WAL). If empty, member/wal in the data directory is used."},
    {"advertise-client-urls", kUrls, "http://localhost:2379", "advertise-client-urls", kBuilt,
     kCluster,
     "Client URLs to publish in the member list. Required if --listen-client-urls is set."},
    {"auto-compaction-mode", kString, "periodic", "auto-compaction-mode", kBuilt, kCluster,
     "Automatic compaction mode: periodic (by age) or revision (by number of revisions)."},
    {"auto-compaction-retention", kString, "0", "auto-compaction-retention", kBuilt, kCluster,
     "History that automatic compaction retains. In periodic mode, a number of hours or a duration "
     "such as 7d; in revision mode, a number of revisions. 0 disables automatic compaction."},
    {"discovery-cacert", kString, "", "discovery-config.client.secure.cacert", kBuilt, kCluster,
     "CA bundle for verifying the discovery endpoints."},
    {"discovery-cert", kString, "", "discovery-config.client.secure.cert", kBuilt, kCluster,
     "Client certificate for the discovery endpoints."},
    {"discovery-dial-timeout", kDuration, "2s", "discovery-config.client.dial-timeout", kBuilt,
     kCluster, "Timeout for connecting to a discovery endpoint."},
    {"discovery-endpoints", kList, "", "discovery-config.client.endpoints", kBuilt, kCluster,
     "Endpoints of an existing cluster that acts as the discovery service for bootstrapping this "
     "one. Requires --discovery-token."},
    {"discovery-insecure-skip-tls-verify", kBool, "false",
     "discovery-config.client.secure.insecure-skip-tls-verify", kBuilt, kCluster,
     "Do not verify the certificates of the discovery endpoints."},
    {"discovery-insecure-transport", kBool, "true",
     "discovery-config.client.secure.insecure-transport", kBuilt, kCluster,
     "Connect without TLS to discovery endpoints that have no URL scheme. Ignored if another "
     "discovery TLS flag is set."},
    {"discovery-keepalive-time", kDuration, "2s", "discovery-config.client.keepalive-time", kBuilt,
     kCluster,
     "Reconnect to a discovery endpoint that sends nothing for this time plus "
     "--discovery-keepalive-timeout."},
    {"discovery-keepalive-timeout", kDuration, "6s", "discovery-config.client.keepalive-timeout",
     kBuilt, kCluster,
     "Additional time to wait after --discovery-keepalive-time before reconnecting."},
    {"discovery-key", kString, "", "discovery-config.client.secure.key", kBuilt, kCluster,
     "Private key for --discovery-cert."},
    {"discovery-password", kString, "", "discovery-config.client.auth.password", kBuilt, kCluster,
     "Password for --discovery-user."},
    {"discovery-request-timeout", kDuration, "5s", "discovery-config.client.request-timeout",
     kBuilt, kCluster, "Timeout for a request to a discovery endpoint."},
    {"discovery-srv", kString, "", "discovery-srv", kBuilt, kCluster,
     "Domain whose DNS SRV records list the members for bootstrapping a cluster."},
    {"discovery-srv-name", kString, "", "discovery-srv-name", kBuilt, kCluster,
     "Suffix of the SRV service name, as in _etcd-server-SUFFIX._tcp.DOMAIN."},
    {"discovery-token", kString, "", "discovery-config.token", kBuilt, kCluster,
     "Token that identifies the new cluster in the discovery service."},
    {"discovery-user", kString, "", "discovery-config.client.auth.username", kBuilt, kCluster,
     "User for the discovery service, as NAME or NAME:PASSWORD."},
    {"initial-advertise-peer-urls", kUrls, "http://localhost:2380", "initial-advertise-peer-urls",
     kBuilt, kCluster,
     "URLs at which other members reach this one. At bootstrap, the member ID is derived from "
     "them."},
    {"initial-cluster", kString, "default=http://localhost:2380", "initial-cluster", kBuilt,
     kCluster,
     "Members for bootstrapping or joining a cluster, as comma-separated NAME=PEER_URL pairs. If "
     "not set, the cluster consists of this member only."},
    {"initial-cluster-token", kString, "etcd-cluster", "initial-cluster-token", kBuilt, kCluster,
     "Token that makes the cluster ID and member IDs unique at bootstrap."},
    {"pre-vote", kBool, "true", "pre-vote", kBuilt, kCluster,
     "Use Raft's pre-vote phase, which keeps a rejoining member from forcing an election."},
    {"strict-reconfig-check", kBool, "true", "strict-reconfig-check", kBuilt, kCluster,
     "Reject membership changes that could cause a loss of quorum."},
    {"initial-cluster-state", kChoice, "new", "initial-cluster-state", kBuilt, kCluster,
     "Whether to bootstrap a new cluster or join an existing one. Ignored once the member has "
     "data.",
     "new|existing"},
    {"discovery-fallback", kChoice, "exit", "", kBuilt, kCluster,
     "Action if discovery fails. Only exit is supported.", "exit|proxy"},
    {"v2-deprecation", kChoice, "write-only", "v2-deprecation", kBuilt, kCluster,
     "Deprecated. As in etcd, write-only applies regardless of the value.",
     "write-only|write-only-skip-check|write-only-drop-data|gone"},
    {"yaml:discovery-max-request-bytes", kSignedBytes, "0",
     "discovery-config.client.max-request-bytes", kWarned, kCluster,
     "No effect: discovery exchanges only member names and URLs, far below any message size "
     "limit."},
    {"yaml:discovery-max-recv-bytes", kSignedBytes, "0", "discovery-config.client.max-recv-bytes",
     kWarned, kCluster,
     "No effect: discovery exchanges only member names and URLs, far below any message size "
     "limit."},
    {"yaml:discovery-secure.server-name", kString, "", "discovery-config.client.secure.server-name",
     kBuilt, kCluster, "Server name expected in the certificates of the discovery endpoints."},
    {"yaml:discovery-auth.token", kString, "", "discovery-config.client.auth.token", kBuilt,
     kCluster, "Authentication token for the discovery service."},
    {"auto-tls", kBool, "false", "client-transport-security.auto-tls", kBuilt, kSecurity,
     "Generate a self-signed certificate for https client URLs if --cert-file is not set."},
    {"cert-file", kString, "", "client-transport-security.cert-file", kBuilt, kSecurity,
     "TLS server certificate for https client URLs."},
    {"cipher-suites", kList, "", "cipher-suites", kBuilt, kSecurity,
     "Cipher suites allowed for TLS 1.2. The TLS 1.3 suites are always enabled."},
    {"client-cert-allowed-hostname", kList, "", "client-transport-security.allowed-hostname",
     kBuilt, kSecurity,
     "Accept only client certificates that are valid for one of these host names."},
    {"client-cert-auth", kBool, "false", "client-transport-security.client-cert-auth", kBuilt,
     kSecurity,
     "Require client certificates signed by a CA in --trusted-ca-file (mutual TLS, mTLS)."},
    {"client-cert-file", kString, "", "client-transport-security.client-cert-file", kWarned,
     kSecurity,
     "No effect: the JSON gateway calls the services directly, so it needs no client certificate."},
    {"client-crl-file", kString, "", "", kBuilt, kSecurity,
     "Certificate revocation list (CRL) for clients: one list in DER, or one or more in PEM."},
    {"client-key-file", kString, "", "client-transport-security.client-key-file", kWarned,
     kSecurity,
     "No effect: the JSON gateway calls the services directly, so it needs no client certificate."},
    {"cors", kOrigins, "*", "cors", kBuilt, kSecurity,
     "Origins allowed to make cross-origin (CORS) requests. * allows all."},
    {"host-whitelist", kNames, "*", "host-whitelist", kBuilt, kSecurity,
     "Host header values accepted in HTTP requests without TLS. * or an empty list allows all."},
    {"key-file", kString, "", "client-transport-security.key-file", kBuilt, kSecurity,
     "Private key for --cert-file."},
    {"peer-auto-tls", kBool, "false", "peer-transport-security.auto-tls", kBuilt, kSecurity,
     "Generate a self-signed certificate for https peer URLs. Peer certificates are then not "
     "verified."},
    {"peer-cert-allowed-cn", kList, "", "peer-transport-security.allowed-cn", kBuilt, kSecurity,
     "Accept only peer certificates with one of these common names (CN)."},
    {"peer-cert-allowed-hostname", kList, "", "peer-transport-security.allowed-hostname", kBuilt,
     kSecurity, "Accept only peer certificates that are valid for one of these host names."},
    {"peer-cert-file", kString, "", "peer-transport-security.cert-file", kBuilt, kSecurity,
     "TLS certificate for https peer URLs."},
    {"peer-client-cert-auth", kBool, "false", "peer-transport-security.client-cert-auth", kBuilt,
     kSecurity, "Require peer certificates signed by a CA in --peer-trusted-ca-file (mTLS)."},
    {"peer-client-cert-file", kString, "", "peer-transport-security.client-cert-file", kBuilt,
     kSecurity, "Client certificate for connecting to peers. If empty, --peer-cert-file is used."},
    {"peer-client-key-file", kString, "", "peer-transport-security.client-key-file", kBuilt,
     kSecurity, "Private key for --peer-client-cert-file."},
    {"peer-crl-file", kString, "", "", kBuilt, kSecurity,
     "Certificate revocation list (CRL) for peers: one list in DER, or one or more in PEM."},
    {"peer-key-file", kString, "", "peer-transport-security.key-file", kBuilt, kSecurity,
     "Private key for --peer-cert-file."},
    {"peer-skip-client-san-verification", kBool, "false",
     "peer-transport-security.skip-client-san-verification", kBuilt, kSecurity,
     "Do not check a peer's address against its certificate's SANs."},
    {"peer-trusted-ca-file", kString, "", "peer-transport-security.trusted-ca-file", kBuilt,
     kSecurity, "CA bundle for verifying peer certificates."},
    {"self-signed-cert-validity", kYears, "1", "self-signed-cert-validity", kBuilt, kSecurity,
     "Validity in years of the certificates generated by --auto-tls and --peer-auto-tls."},
    {"tls-max-version", kString, "", "tls-max-version", kBuilt, kSecurity,
     "Maximum TLS version: TLS1.2 or TLS1.3. If empty, the newest version is allowed."},
    {"tls-min-version", kString, "TLS1.2", "tls-min-version", kBuilt, kSecurity,
     "Minimum TLS version: TLS1.2 or TLS1.3."},
    {"trusted-ca-file", kString, "", "client-transport-security.trusted-ca-file", kBuilt, kSecurity,
     "CA bundle for verifying client certificates. Setting it makes them mandatory, even without "
     "--client-cert-auth."},
    {"yaml:allowed-cn", kList, "", "client-transport-security.allowed-cn", kBuilt, kSecurity,
     "Accept only client certificates with one of these common names (CN)."},
    {"yaml:skip-client-san-verification", kBool, "false",
     "client-transport-security.skip-client-san-verification", kWarned, kSecurity,
     "No effect: a client's address is never checked against its certificate's SANs."},
    {"auth-token", kString, "simple", "auth-token", kBuilt, kAuth,
     "Type of auth tokens: simple, or "
     "jwt,sign-method=ALGORITHM,priv-key=FILE,pub-key=FILE,ttl=DURATION."},
    {"auth-token-ttl", kSeconds, "300", "auth-token-ttl", kBuilt, kAuth,
     "Lifetime of a simple token in seconds. 0 means the default."},
    {"bcrypt-cost", kUint, "10", "bcrypt-cost", kBuilt, kAuth,
     "Cost of hashing a new password with bcrypt, from 4 to 31."},
    {"enable-log-rotation", kBool, "false", "enable-log-rotation", kBuilt, kLogging,
     "Rotate the log file. --log-outputs must name one file, and may add stderr or stdout."},
    {"log-format", kString, "json", "log-format", kBuilt, kLogging, "Log format: json or console."},
    {"log-level", kString, "info", "log-level", kBuilt, kLogging,
     "Minimum log level: debug, info, warn, error, panic or fatal."},
    {"log-outputs", kList, "default", "log-outputs", kBuilt, kLogging,
     "Log destinations: default, stderr, stdout, systemd/journal or file paths."},
    {"log-rotation-config-json", kString,
     "{\"maxsize\": 100, \"maxage\": 0, \"maxbackups\": 0, \"localtime\": false, \"compress\": "
     "false}",
     "log-rotation-config-json", kBuilt, kLogging,
     "Log rotation settings as JSON: maxsize (MiB), maxage (days), maxbackups, localtime and "
     "compress (gzip)."},
    {"logger", kString, "zap", "logger", kBuilt, kLogging, "Logger type. Only zap is accepted."},
    {"warning-unary-request-duration", kDuration, "300ms", "warning-unary-request-duration", kBuilt,
     kLogging, "Log a warning if a unary request takes longer than this. 0 means the default."},
    {"enable-pprof", kBool, "false", "enable-pprof", kWarned, kMetrics,
     "No effect: pprof is specific to Go programs."},
    {"listen-metrics-urls", kUrls, "", "listen-metrics-urls", kBuilt, kMetrics,
     "Additional URLs to listen on for metrics and health checks."},
    {"metrics", kString, "basic", "metrics", kBuilt, kMetrics,
     "Metrics detail: basic, or extensive to add gRPC latency histograms."},
    {"bootstrap-defrag-threshold-megabytes", kMebibytes, "0",
     "bootstrap-defrag-threshold-megabytes", kWarned, kTuning,
     "No effect: the database file reuses free space, and shrinks while the server runs."},
    {"compact-hash-check-time", kDuration, "1m0s", "compact-hash-check-time", kBuilt, kTuning,
     "Interval at which the leader compares the members' compaction hashes. Requires the "
     "CompactHashCheck feature gate."},
    {"compaction-batch-limit", kInt, "0", "compaction-batch-limit", kBuilt, kTuning,
     "Number of revisions that compaction removes between pauses. 0 means 1000 if "
     "--compaction-sleep-interval is set; otherwise compaction runs in short steps between writes, "
     "without pauses."},
    {"compaction-sleep-interval", kDuration, "0s", "compaction-sleep-interval", kBuilt, kTuning,
     "Pause between compaction batches. 0 means 10ms if --compaction-batch-limit is set."},
    {"corrupt-check-time", kDuration, "0s", "corrupt-check-time", kBuilt, kTuning,
     "Interval at which the leader compares the members' data to detect corruption. 0 disables the "
     "check."},
    {"distributed-tracing-address", kString, "localhost:4317", "distributed-tracing-address",
     kBuilt, kTuning, "Address of the OpenTelemetry collector (OTLP over gRPC, without TLS)."},
    {"distributed-tracing-instance-id", kString, "", "distributed-tracing-instance-id", kBuilt,
     kTuning, "Value of service.instance.id in traces. It should differ between members."},
    {"distributed-tracing-sampling-rate", kInt, "0", "distributed-tracing-sampling-rate", kBuilt,
     kTuning,
     "Requests to trace per million. A request that is part of a client's trace follows the "
     "client's sampling decision."},
    {"distributed-tracing-service-name", kString, "etcd", "distributed-tracing-service-name",
     kBuilt, kTuning, "Value of service.name in traces."},
    {"downgrade-check-time", kDuration, "5s", "downgrade-check-time", kBuilt, kTuning,
     "Interval at which the leader checks whether a downgrade has finished. 0 disables the check."},
    {"enable-distributed-tracing", kBool, "false", "enable-distributed-tracing", kBuilt, kTuning,
     "Export OpenTelemetry traces of gRPC requests."},
    {"force-new-cluster", kBool, "false", "force-new-cluster", kBuilt, kTuning,
     "Remove all other members and start as a single-member cluster with this member's data. For "
     "disaster recovery after a permanent loss of quorum (native backend)."},
    {"max-learners", kInt, "1", "max-learners", kBuilt, kTuning,
     "Maximum number of learners (non-voting members). Use the same value on all members."},
    {"unsafe-no-fsync", kBool, "false", "unsafe-no-fsync", kBuilt, kTuning,
     "Acknowledge writes without syncing them (native and sqlite backends). Unsafe: a power "
     "failure or kernel crash loses acknowledged writes and can leave a native data directory "
     "unusable. On mysql, accept a database server that does not sync its commits."},
    {"warning-apply-duration", kDuration, "100ms", "warning-apply-duration", kBuilt, kTuning,
     "Log a warning if applying a request takes longer than this."},
    {"watch-progress-notify-interval", kDuration, "0s", "watch-progress-notify-interval", kBuilt,
     kTuning,
     "Interval between progress notifications for idle watches that request them. 0 means 10m; the "
     "minimum is 100ms."},
    {"backend", kChoice, "native", "backend", kBuilt, kKeelson,
     "Storage backend. native uses Raft and the data directory, postgres, mysql and sqlite use an "
     "SQL database, and memory loses all data on exit.",
     "native|postgres|mysql|sqlite|memory"},
    {"backend-url", kString, "", "backend-url", kBuilt, kKeelson,
     "Database to use. For PostgreSQL, postgres://user:password@host:port/database or a libpq "
     "keyword/value string. For MySQL and MariaDB, mysql://user:password@host:port/database. For "
     "SQLite, sqlite:///path/to/file; if empty, keelson.sqlite in the "
     "data directory."},
    {"backend-schema", kString, "keelson", "backend-schema", kBuilt, kKeelson,
     "PostgreSQL schema for Keelson's tables. In MySQL, the prefix of their names."},
    {"backend-max-connections", kUint, "5", "backend-max-connections", kBuilt, kKeelson,
     "Maximum number of database connections, from 4 to 1000. The server uses 4, so higher "
     "values change nothing."},
    {"backend-ca-file", kString, "", "backend-ca-file", kBuilt, kKeelson,
     "CA bundle for verifying the database server's certificate. Implies sslmode=verify-full or "
     "tls=true unless the URL sets that."},
    {"backend-cert-file", kString, "", "backend-cert-file", kBuilt, kKeelson,
     "Client certificate for the database server."},
    {"backend-key-file", kString, "", "backend-key-file", kBuilt, kKeelson,
     "Private key for --backend-cert-file. It must not be readable by other users."},
    {"backend-listen", kBool, "true", "backend-listen", kBuilt, kKeelson,
     "Use PostgreSQL's LISTEN/NOTIFY to learn of new writes. Set it to false behind a "
     "transaction-mode connection pooler; the server then polls every 50 ms."},
    {"memory-limit-bytes", kBytes, "0", "memory-limit-bytes", kBuilt, kKeelson,
     "Memory limit in bytes for the index and the value cache. An index that exceeds it raises the "
     "NOSPACE alarm. 0 means 70% of the machine's or cgroup's memory."},
    {"memory-start-limit-bytes", kBytes, "0", "memory-start-limit-bytes", kBuilt, kKeelson,
     "Refuse to start if the index needs more bytes of memory than this. 0 means 90% of the "
     "machine's or cgroup's memory, and at least --memory-limit-bytes."},
    {"value-cache-bytes", kBytes, "0", "value-cache-bytes", kBuilt, kKeelson,
     "Keep at most this many bytes of values in memory, and read the others from disk. 0 means a "
     "quarter of the memory limit, and at most 320 MiB, of which the index may take half."},
    {"value-cache-dir", kString, "", "value-cache-dir", kBuilt, kKeelson,
     "Directory where the SQL backends keep a temporary, encrypted file of values "
     "that do not fit in memory. If empty, the SQLite file's directory or the data directory."},
    {"quota-config", kString, "", "quota-config", kBuilt, kKeelson,
     "YAML file with limits on the bytes, keys and write rate of key prefixes. It is reloaded."},
    {"quota-metrics-by-rule", kBool, "false", "quota-metrics-by-rule", kBuilt, kKeelson,
     "Label the quota metrics with the rules of --quota-config, so that they name no namespace."},
    {"metrics-name-tenants", kBool, "false", "metrics-name-tenants", kBuilt, kKeelson,
     "Keep prefixes and namespaces in /metrics, which needs no login, although the client port "
     "demands a login or a certificate."},
    {"enable-core-dumps", kBool, "false", "enable-core-dumps", kBuilt, kKeelson,
     "Let a crash write a core file, which has the stored values in plaintext."},
    {"fair-scheduling", kBool, "true", "fair-scheduling", kBuilt, kKeelson,
     "Share an overloaded server evenly among its callers."},
    {"io-threads", kUint, "0", "io-threads", kBuilt, kKeelson,
     "Number of network I/O threads. 0 means one per CPU core within the container's CPU limit, if "
     "128 files may be open for each."},
    {"upgrade-cluster-version", kBool, "false", "upgrade-cluster-version", kBuilt, kKeelson,
     "Raise cluster version 3.6 to 3.7 once all members support it, as etcd does. A rollback to "
     "etcd 3.6 then needs `etcdctl downgrade`."},
    {"force-disable-auth", kUint64, "0", "force-disable-auth", kBuilt, kKeelson,
     "Disable authentication on all members if this auth revision matches at startup."},
    {"force-new-cluster-ignore-peers", kBool, "false", "force-new-cluster-ignore-peers", kBuilt,
     kKeelson,
     "Let --force-new-cluster go ahead although a quorum of the old cluster is running. Its later "
     "writes are lost, and its members are removed."},
    {"accept-store", kString, "", "accept-store", kBuilt, kKeelson,
     "Serve an empty, another or an older store that the server has refused. The value is the code "
     "that the refusal gives, and applies to that case only."},
    {"encryption-config", kString, "", "encryption-config", kBuilt, kKeelson,
     "Kubernetes EncryptionConfiguration file that selects the resources and keys for encryption "
     "at rest."},
    {"encryption-prefix", kString, "/registry", "encryption-prefix", kBuilt, kKeelson,
     "kube-apiserver's --etcd-prefix. The resources in --encryption-config are encrypted under "
     "other prefixes too, but only under this one is planted plaintext refused."},
    {"encryption-seal-snapshots", kBool, "true", "encryption-seal-snapshots", kBuilt, kKeelson,
     "Keep the values that --encryption-config encrypts encrypted in snapshots, which etcd then "
     "cannot read. If false, snapshots are plaintext."},
    {"backup-url", kString, "", "backup-url", kBuilt, kKeelson,
     "Destination of backups: a directory or s3://BUCKET/PREFIX. Set it on all members."},
    {"backup-schedule", kString, "6h", "backup-schedule", kBuilt, kKeelson,
     "When to take full backups: an interval such as 6h or 7d, or five cron fields in UTC."},
    {"backup-archive-interval", kDuration, "5s", "backup-archive-interval", kBuilt, kKeelson,
     "Interval at which changes are archived between full backups."},
    {"backup-retention-count", kUint, "30", "backup-retention-count", kBuilt, kKeelson,
     "Maximum number of full backups to keep. 0 means no limit."},
    {"backup-retention-age", kDuration, "168h0m0s", "backup-retention-age", kBuilt, kKeelson,
     "Delete backups that only older restore points need. 0 means no limit."},
    {"listen-console-urls", kUrls, "", "listen-console-urls", kBuilt, kKeelson,
     "URLs to serve the read-only web console on. https uses the TLS flags for clients."},
    {"endpoint", kString, "", "", kBuilt, kKine,
     "Database in kine's syntax: a postgres:// or mysql:// URL, sqlite or sqlite://PATH. Enables "
     "the other "
     "kine flags. As in kine, --cert-file and --key-file then apply to the database connection."},
    {"listen-address", kString, "0.0.0.0:2379", "", kBuilt, kKine,
     "Address to listen on for client requests: HOST:PORT or unix://PATH."},
    {"ca-file", kString, "", "", kBuilt, kKine, "Same as --backend-ca-file."},
    {"server-cert-file", kString, "", "", kBuilt, kKine,
     "TLS server certificate for client connections."},
    {"server-key-file", kString, "", "", kBuilt, kKine, "Private key for --server-cert-file."},
    {"metrics-bind-address", kString, ":8080", "", kBuilt, kKine,
     "Additional address to listen on for metrics. Used only if set explicitly; 0 disables it."},
    {"metrics-ignore-tls-config", kBool, "false", "", kBuilt, kKine,
     "Serve --metrics-bind-address without TLS even if --server-cert-file is set."},
    {"datastore-max-open-connections", kInt, "0", "", kBuilt, kKine,
     "Same as --backend-max-connections. 0 selects that flag's default."},
    {"debug", kBool, "false", "", kBuilt, kKine, "Same as --log-level=debug."},
    {"skip-verify", kBool, "false", "", kRefused, kKine,
     "use sslmode in the database URL to control certificate verification"},
    {"datastore-max-idle-connections", kInt, "20", "", kWarned, kKine,
     "No effect: there is no pool of idle connections; each belongs to one thread."},
    {"datastore-connection-max-lifetime", kDuration, "0s", "", kBuilt, kKine,
     "Replace a database connection of this age before its next use. The new connection opens "
     "before the old one closes. 0 means no limit."},
    {"datastore-connection-max-idle-time", kDuration, "2m0s", "", kWarned, kKine,
     "No effect: there is no pool of idle connections; each belongs to one thread."},
    {"datastore-poll-interval", kDuration, "1s", "", kBuilt, kKine,
     "Interval at which the database is polled for other instances' writes. The maximum is 1s, "
     "because polls also check the connection. Used only if set explicitly."},
    {"slow-sql-threshold", kDuration, "1s", "", kBuilt, kKine,
     "Log SQL statements that take at least this long, without their parameters. 0 disables the "
     "log."},
    {"slow-sql-warning-threshold", kDuration, "5s", "", kBuilt, kKine,
     "Log a slow SQL statement as a warning if it takes at least this long."},
    {"metrics-enable-profiling", kBool, "false", "", kWarned, kKine,
     "No effect: pprof is specific to Go programs."},
    {"emulated-etcd-version", kString, "3.6.11", "", kBuilt, kKine,
     "Version that the Status RPC reports. Used only if set explicitly."},
    {"compact-interval", kDuration, "0s", "", kBuilt, kKine,
     "Same as --auto-compaction-retention."},
    {"compact-interval-jitter", kInt, "0", "", kBuilt, kKine,
     "Change the compaction interval at startup by a random amount of up to this percentage."},
    {"compact-timeout", kDuration, "5s", "", kWarned, kKine,
     "No effect: compaction runs in memory, so there is no SQL transaction to time out."},
    {"compact-min-retain", kInt64, "1000", "", kBuilt, kKine,
     "Minimum number of revisions that automatic compaction retains. Compact requests are not "
     "affected. Used only if set explicitly."},
    {"compact-batch-size", kInt64, "1000", "", kBuilt, kKine,
     "Same as --compaction-batch-limit, which takes precedence. Used only if set explicitly."},
    {"poll-batch-size", kInt64, "500", "", kWarned, kKine,
     "No effect: watches are served from memory, not by polling a table of revisions."},
    {"config-file", kString, "", "", kBuilt, kOther,
     "YAML configuration file. If set, all other flags and their environment variables are "
     "ignored, with a warning for each. One that protects data is an error instead."},
    {"version", kBool, "false", "", kBuilt, kOther, "Print the version and exit."},
    {"cluster-active-size", kIgnored, "", "", kWarned, kOther, kObsolete},
    {"cluster-remove-delay", kIgnored, "", "", kWarned, kOther, kObsolete},
    {"cluster-sync-interval", kIgnored, "", "", kWarned, kOther, kObsolete},
    {"config", kIgnored, "", "", kWarned, kOther, kObsolete},
    {"force", kIgnored, "", "", kWarned, kOther, kObsolete},
    {"max-result-buffer", kIgnored, "", "", kWarned, kOther, kObsolete},
    {"max-retry-attempts", kIgnored, "", "", kWarned, kOther, kObsolete},
    {"peer-heartbeat-interval", kIgnored, "", "", kWarned, kOther, kObsolete},
    {"peer-election-timeout", kIgnored, "", "", kWarned, kOther, kObsolete},
    {"retry-interval", kIgnored, "", "", kWarned, kOther, kObsolete},
    {"snapshot", kIgnored, "", "", kWarned, kOther, kObsolete},
    {"v", kIgnored, "", "", kWarned, kOther, kObsolete},
    {"vv", kIgnored, "", "", kWarned, kOther, kObsolete},
    {"test.coverprofile", kIgnored, "", "", kWarned, kOther, kObsolete},
    {"test.outputdir", kIgnored, "", "", kWarned, kOther, kObsolete},
};

}  // namespace

std::span<const FlagSpec> flag_table() {
  // Never destroyed, because other threads may still read it during exit.
  static const auto* const kAll = [] {
    auto* all = new std::vector<FlagSpec>(std::begin(kFlags), std::end(kFlags));
    all->insert(all->end(), extension_flags().begin(), extension_flags().end());
    all->insert(all->end(), removed_flags().begin(), removed_flags().end());
    return all;
  }();
  return *kAll;
}

int find_flag(std::string_view name) {
  const auto table = flag_table();
  for (size_t i = 0; i < table.size(); ++i) {
    if (table[i].name == name) return static_cast<int>(i);
  }
  return -1;
}

std::string env_name(std::string_view flag) {
  std::string out = "ETCD_";
  for (char c : flag) {
    out.push_back(c == '-' ? '_' : static_cast<char>(std::toupper(static_cast<unsigned char>(c))));
  }
  return out;
}

}  // namespace keelson::config
