#include "shim/config/migrate_table.h"

namespace keelson::config {

namespace {

constexpr ToolFlag kMigrateFlags[] = {
    {"from", "STORE", "the store to read"},
    {"to", "STORE", "the store to make; it must be empty or absent"},
    {"live", "", "follow a running source into a running server, etcd:URL, until SIGUSR1"},
    {"while-in-use", "", "make a store from kine's table while kine works with it"},
    {"wal-dir", "DIR", "the log of a data directory to read, if its server has that flag"},
    {"encryption-config", "FILE", "the flag of the server that wrote the source, if it is sealed"},
    {"encryption-prefix", "PREFIX", "likewise; /registry"},
    {"skip-hash-check", "", "read a database file that has no digest behind it"},
    {"backend-schema", "NAME", "the schema of Keelson's tables in PostgreSQL; keelson"},
    {"bump-revision", "N", "move the revision ahead by N"},
    {"mark-compacted", "", "with --bump-revision: let everything before count as compacted"},
    {"disable-auth", "", "let the destination serve without the authentication of the source"},
    {"name", "NAME", "of the member of a new data directory; default"},
    {"initial-advertise-peer-urls", "URLS", "of that member; http://localhost:2380"},
    {"initial-cluster-token", "TOKEN", "of its cluster; etcd-cluster"},
    {"cacert", "FILE", "authorities of an https:// server; those of the system"},
    {"cert", "FILE", "the certificate to show it"},
    {"key", "FILE", "the key of that certificate"},
    {"to-cacert", "FILE", "with --live: as --cacert, for the destination; what --cacert says"},
    {"to-cert", "FILE", "likewise"},
    {"to-key", "FILE", "likewise"},
    {"help", "", "this text"},
};

constexpr MigrateStore kStores[] = {
    {"snapshot:FILE", "a snapshot of etcdctl or etcdutl"},
    {"native:DIR", "a data directory of Keelson"},
    {"sqlite:FILE", "Keelson's tables in an SQLite file"},
    {"postgres:URL", "Keelson's tables in PostgreSQL"},
    {"kine-sqlite:FILE", "kine's table in an SQLite file"},
    {"kine-postgres:URL", "kine's table in PostgreSQL"},
    {"etcd:URL", "a running etcd or Keelson, by a snapshot of it; --to with --live"},
};

}  // namespace

std::span<const ToolFlag> migrate_flag_table() {
  return kMigrateFlags;
}

std::span<const MigrateStore> migrate_store_table() {
  return kStores;
}

}  // namespace keelson::config
