// The descriptions of flags that several subcommands share.
#pragma once

#include "cli/commands/commands.h"
#include "cli/commands/flags.h"

namespace keelson::cli {

inline constexpr Term kStores[] = {
    {"snapshot:FILE", "An etcd snapshot file."},
    {"native:DIR", "A Keelson or etcd data directory."},
    {"sqlite:FILE", "Keelson's tables in an SQLite file."},
    {"postgres:URL", "Keelson's tables in PostgreSQL."},
    {"mysql:URL", "Keelson's tables in MySQL or MariaDB."},
    {"kine-sqlite:FILE", "kine's table in an SQLite file."},
    {"kine-postgres:URL", "kine's table in PostgreSQL."},
    {"kine-mysql:URL", "kine's table in MySQL or MariaDB."},
    {"etcd:URL", "A running etcd or Keelson server, read by taking a snapshot."},
};

inline constexpr Flag kFrom = {
    "from", "STORE",
    "Store to read. If its URL contains a password, set KEELSON_MIGRATE_FROM instead."};
inline constexpr Flag kWhileInUse = {
    "while-in-use", "",
    "Read kine's table or a server that takes writes. Later writes are not copied."};
inline constexpr Flag kWalDir = {
    "wal-dir", "DIR", "WAL directory of a native source whose server runs with --wal-dir."};
inline constexpr Flag kEncryptionConfig = {
    "encryption-config", "FILE",
    "The source server's --encryption-config, if Keelson encrypted the source."};
inline constexpr Flag kSkipHashCheck = {
    "skip-hash-check", "",
    "Accept a snapshot without an integrity hash, such as a copy of member/snap/db."};
inline constexpr Flag kSchema = {"backend-schema", "NAME",
                                 "PostgreSQL schema of Keelson's tables, or their prefix in MySQL.",
                                 "keelson"};
inline constexpr Flag kCaCert = {
    "cacert", "FILE",
    "CA bundle for verifying an https server. Defaults to ETCDCTL_CACERT, "
    "then to the system's CAs."};
inline constexpr Flag kCert = {"cert", "FILE", "TLS client certificate. Defaults to ETCDCTL_CERT."};
inline constexpr Flag kKey = {"key", "FILE", "Private key for --cert. Defaults to ETCDCTL_KEY."};

constexpr Flag secret_flag(std::string_view name, std::string_view value, std::string_view help) {
  return {.name = name, .value = value, .help = help, .secret = true};
}
inline constexpr Flag kUser =
    secret_flag("user", "USER",
                "User with the root role, as NAME or NAME:PASSWORD. Prompts for "
                "a missing password. Defaults to ETCDCTL_USER.");
inline constexpr Flag kPassword =
    secret_flag("password", "PASSWORD",
                "Password for --user, which is then only a name. Defaults to ETCDCTL_PASSWORD.");
inline constexpr Flag kJwt =
    secret_flag("auth-jwt-token", "TOKEN",
                "Token to send instead of logging in. Defaults to ETCDCTL_AUTH_JWT_TOKEN.");
inline constexpr Flag kWriteOut = {"write-out", "table|json",
                                   "Output format. Other forms: --output, -w and -o.", "table"};

// See endpoint.h. A command lists kEndpoint and one of the two forms of --endpoints.
inline constexpr Flag kEndpoint = {"endpoint", "URL", "Like --endpoints with one URL.",
                                   "http://127.0.0.1:2379"};
inline constexpr Flag kEndpointsToRead = {
    "endpoints", "URLS",
    "Client URLs of servers, separated by commas. Defaults to ETCDCTL_ENDPOINTS, then to "
    "--endpoint. Except over loopback or a Unix socket, pass --cert or, if authentication is "
    "enabled, a root user's credentials."};
inline constexpr Flag kEndpointsToChange = {
    "endpoints", "URLS",
    "Client URLs of servers, separated by commas. ETCDCTL_ENDPOINTS is not used. Except over "
    "loopback or a Unix socket, pass --cert or, if authentication is enabled, a root user's "
    "credentials."};
inline constexpr Flag kCluster = {"cluster", "",
                                  "Run against every member in the cluster's member list."};

inline constexpr Flag kBackupUrl = {
    "backup-url", "URL",
    "The server's --backup-url: a directory or s3://BUCKET/PREFIX. Defaults to ETCD_BACKUP_URL."};
inline constexpr Flag kTimeline = {"timeline", "NAME", "Use only this timeline."};
inline constexpr Flag kBackupKeys = {
    "encryption-config", "FILE", "EncryptionConfiguration with the keys of an encrypted backup."};
inline constexpr Flag kBackupPrefix = {"encryption-prefix", "PREFIX",
                                       "The server's --encryption-prefix.", "/registry"};

// See past_access.h.
inline constexpr Flag kSnapshotFile = {
    "snapshot", "FILE",
    "Read this snapshot of etcd or Keelson instead of a backup. It has no times."};
inline constexpr Flag kApiServerKeys = {
    "encryption-provider-config", "FILE",
    "kube-apiserver's EncryptionConfiguration, to read the objects that it has encrypted."};
inline constexpr Flag kApiServerHasKey = {
    "api-server-has-key", "KEY",
    "Write the values that kube-apiserver has encrypted with this key, such as "
    "kms:v2:vault:key-7, without proof that it can still decrypt them. May be repeated."};

// For a command that calls endpoint_target().
inline constexpr Flag kEndpointFlags[] = {
    kEndpointsToChange, kEndpoint, kWriteOut, kCaCert, kCert, kKey, kUser, kPassword, kJwt,
};

}  // namespace keelson::cli
