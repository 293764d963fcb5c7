#include "cli/commands/commands.h"

#include "cli/commands/backup_commands.h"
#include "cli/commands/bump_revision.h"
#include "cli/commands/common_flags.h"
#include "cli/commands/diagnostics_commands.h"
#include "cli/commands/encryption.h"
#include "cli/commands/inspect.h"
#include "cli/commands/migrate.h"
#include "cli/commands/undo_commands.h"

namespace keelson::cli {

namespace {

constexpr Flag kMigrateFlags[] = {
    kFrom,
    {"to", "STORE",
     "Store to create. It must be empty or not exist; with --live, it must be etcd:URL. If its URL "
     "contains a password, set KEELSON_MIGRATE_TO instead."},
    {"live", "", "Replicate a running source to a running server until SIGUSR1."},
    kWhileInUse,
    kWalDir,
    kEncryptionConfig,
    {"encryption-prefix", "PREFIX", "The source server's --encryption-prefix.", "/registry"},
    kSkipHashCheck,
    kSchema,
    {"decrypt", "", "Write the copy in plaintext, as etcd and kine need it."},
    {"bump-revision", "N",
     "Increase the destination's revision by N. Defaults to over a billion when a snapshot is "
     "restored, and otherwise to 0."},
    {"mark-compacted", "", "Mark all earlier revisions as compacted. The default with a bump."},
    {"disable-auth", "",
     "Disable authentication in the destination, keeping users and roles. With --live, never "
     "enable it there."},
    {"name", "NAME", "Member name for a native destination.", "default"},
    {"initial-advertise-peer-urls", "URLS", "Peer URLs for a native destination.",
     "http://localhost:2380"},
    {"initial-cluster-token", "TOKEN", "Cluster token for a native destination.", "etcd-cluster"},
    kCaCert,
    kCert,
    kKey,
    kUser,
    kPassword,
    kJwt,
    {"to-cacert", "FILE", "CA bundle for the destination of --live. Defaults to --cacert."},
    {"to-cert", "FILE", "Client certificate for the destination of --live. Defaults to --cert."},
    {"to-key", "FILE", "Private key for --to-cert. Defaults to --key."},
    secret_flag("to-user", "USER",
                "User for the destination of --live. Defaults to KEELSON_MIGRATE_TO_USER, then to "
                "the source's credentials."),
    secret_flag("to-password", "PASSWORD",
                "Password for the destination of --live. Defaults to KEELSON_MIGRATE_TO_PASSWORD."),
    secret_flag(
        "to-auth-jwt-token", "TOKEN",
        "Token for the destination of --live. Defaults to KEELSON_MIGRATE_TO_AUTH_JWT_TOKEN."),
};

constexpr Flag kInspectFlags[] = {
    kFrom,
    {"keys", "FILE", "kube-apiserver's EncryptionConfiguration, to test decryption with."},
    {"etcd-prefix", "PREFIX", "kube-apiserver's --etcd-prefix.", "/registry"},
    kWriteOut,
    kWhileInUse,
    kWalDir,
    kEncryptionConfig,
    {"encryption-prefix", "PREFIX",
     "The source server's --encryption-prefix. Defaults to --etcd-prefix."},
    kSkipHashCheck,
    kSchema,
    kCaCert,
    kCert,
    kKey,
    kUser,
    kPassword,
    kJwt,
};

constexpr Flag kBumpFlags[] = {
    {.name = "backend-url",
     .value = "URL",
     .help = "The server's --backend-url. Defaults to ETCD_BACKEND_URL.",
     .secret = true},
    kSchema,
    {"by", "N",
     "How many revisions to skip. By default a billion, plus a million for each second since the "
     "last bump."},
};

constexpr Flag kEncryptionReportFlags[] = {
    kEndpointsToRead, kEndpoint, kCluster, kWriteOut, kCaCert, kCert, kKey, kUser, kPassword, kJwt,
};
constexpr Flag kRotateFlags[] = {
    kEndpointsToChange, kEndpoint, kCluster, kWriteOut, kCaCert, kCert, kKey, kUser,
    kPassword,          kJwt,
};

constexpr Command kCommands[] = {
    {.path = "migrate",
     .summary = "Copy a store between etcd, kine and Keelson's backends",
     .usage = "--from STORE --to STORE [flags]",
     .description =
         "Copies keys, values, revisions, versions, leases, users and roles into an empty store. "
         "The destination becomes usable only after it has been read back and verified. If a run "
         "is interrupted, repeat the command.\n"
         "With --live, replays the source's transactions on a running server that was started from "
         "an earlier copy. To cut over, stop the source's clients and send SIGUSR1. The command "
         "then compares both stores, and exits with 0 if clients can switch to the destination.\n"
         "STORE is one of:",
     .terms = kStores,
     .flags = kMigrateFlags,
     .handler = run_migrate},
    {.path = "bump-revision",
     .summary = "Raise the revision of an SQL store after its database was rolled back",
     .usage = "--backend-url URL [flags]",
     .description = "Skips revisions and marks the earlier ones as compacted, so that clients list "
                    "again. Servers do that by themselves when they detect a failover or a "
                    "restore. It also makes this database server the one that instances use, if "
                    "they cannot tell. On PostgreSQL and MySQL, servers may be running.",
     .flags = kBumpFlags,
     .handler = run_bump_revision},
    {.path = "encryption", .summary = "Manage encryption at rest", .usage = "COMMAND [flags]"},
    {.path = "encryption status",
     .summary = "Show which keys encrypt the data of a running server",
     .description = "Counts the values in the last checkpoint by key, and reports whether "
                    "encryption is off, or what a pending re-encryption is waiting for.",
     .flags = kEncryptionReportFlags,
     .handler = run_encryption_status},
    {.path = "encryption rotate",
     .summary = "Rotate the data encryption keys of a running server",
     .description = "Creates new seeds for the data encryption keys (DEKs) and re-encrypts stored "
                    "values in the background. In a native cluster, each member has its own seeds: "
                    "add --cluster, or --cluster=false to leave the other members out.",
     .flags = kRotateFlags,
     .handler = run_encryption_rotate},
    {.path = "encryption verify",
     .summary = "Check that a restarted server could decrypt all data",
     .description = "The server rereads its encryption configuration and decrypts the checkpoint "
                    "and the log with it. The exit code is 1 if that fails, or if encryption is "
                    "off on only some of the servers.",
     .flags = kEncryptionReportFlags,
     .handler = run_encryption_verify},
    {.path = "encryption inspect",
     .summary = "Show which values kube-apiserver has encrypted, and with which keys",
     .usage = "--from STORE [--keys FILE] [flags]",
     .description = "Counts the values in a store by resource, provider and key. With --keys, also "
                    "decrypts each value, and exits with 1 if any cannot be decrypted. Values "
                    "encrypted through a KMS plugin are only counted.\n"
                    "STORE is one of:",
     .terms = kStores,
     .flags = kInspectFlags,
     .handler = run_inspect},
};

}  // namespace

CommandTable command_table() {
  static const auto* const kAll = [] {
    auto* all = new std::vector<Command>();
    for (CommandTable part :
         {CommandTable(kCommands), backup_commands(), undo_commands(), diagnostics_commands()})
      all->insert(all->end(), part.begin(), part.end());
    return all;
  }();
  return *kAll;
}

std::vector<Command> subcommands(CommandTable table, std::string_view path) {
  std::vector<Command> out;
  for (const Command& command : table) {
    if (command.parent() == path) out.push_back(command);
  }
  return out;
}

const Command* find_command(CommandTable table, std::string_view parent, std::string_view name) {
  for (const Command& command : table) {
    if (command.parent() == parent && command.name() == name) return &command;
  }
  return nullptr;
}

}  // namespace keelson::cli
