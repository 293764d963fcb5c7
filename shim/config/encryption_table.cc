#include "shim/config/encryption_table.h"

namespace keelson::config {

namespace {

constexpr ToolFlag kInspect[] = {
    {"from", "STORE", "the store to look at, as `keelson migrate --from` has it"},
    {"keys", "FILE", "an EncryptionConfiguration of kube-apiserver: try what it opens"},
    {"etcd-prefix", "PREFIX", "kube-apiserver's flag of that name; /registry"},
    {"write-out", "table|json", "or -w: for people, or for programs; table"},
    {"while-in-use", "", "look at kine's table while kine works with it"},
    {"wal-dir", "DIR", "the log of a data directory, if its server has that flag"},
    {"encryption-config", "FILE", "the flag of the server that wrote the store, if it is sealed"},
    {"encryption-prefix", "PREFIX", "likewise; what --etcd-prefix says"},
    {"skip-hash-check", "", "read a database file that has no digest behind it"},
    {"backend-schema", "NAME", "the schema of Keelson's tables in PostgreSQL; keelson"},
    {"cacert", "FILE", "authorities of an https:// server; those of the system"},
    {"cert", "FILE", "the certificate to show it"},
    {"key", "FILE", "the key of that certificate"},
    {"help", "", "this text"},
};

// Of the commands that ask a running server.
constexpr ToolFlag kAsk[] = {
    {"endpoint", "URL", "the server; http://127.0.0.1:2379"},
    {"write-out", "table|json", "or -w: for people, or for programs; table"},
    {"cacert", "FILE", "authorities of an https:// server; those of the system"},
    {"cert", "FILE", "the certificate to show it; not needed on its own machine"},
    {"key", "FILE", "the key of that certificate"},
    {"help", "", "this text"},
};

constexpr EncryptionCommand kCommands[] = {
    {"status", "Which keys protect how much of what a running server has stored", kAsk},
    {"rotate", "Have every value sealed anew, in the background, while the server runs", kAsk},
    {"verify", "Check that a restart with the current file would read everything", kAsk},
    {"inspect", "Count which values of a store kube-apiserver has sealed, and with which keys",
     kInspect},
};

}  // namespace

std::span<const EncryptionCommand> encryption_command_table() {
  return kCommands;
}

}  // namespace keelson::config
