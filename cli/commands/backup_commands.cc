#include "cli/commands/backup_commands.h"

#include "cli/commands/backup.h"
#include "cli/commands/backup_dismiss.h"
#include "cli/commands/backup_prune.h"
#include "cli/commands/common_flags.h"
#include "cli/commands/restore.h"

namespace keelson::cli {

namespace {

constexpr Flag kListFlags[] = {kBackupUrl, kTimeline, kWriteOut};
constexpr Flag kVerifyFlags[] = {kBackupUrl, kTimeline, kBackupKeys, kBackupPrefix, kWriteOut};

constexpr Flag kPruneFlags[] = {
    kBackupUrl,
    {"backup-retention-count", "N", "The most full backups to keep. By default there is no limit."},
    {"backup-retention-age", "DURATION",
     "How far back to keep restore points, such as 7d. By default there is no limit."},
    {"timeline", "NAME", "Apply the limits to this timeline instead of the current one."},
    {"remove-timeline", "NAME", "Delete this timeline with all its backups. May be repeated."},
    {"dry-run", "", "Show what would be deleted."},
    kWriteOut,
};

constexpr Flag kDismissFlags[] = {
    kBackupUrl,
    {"timeline", "NAME", "The timeline that the warning names."},
};

constexpr Flag kRestoreFlags[] = {
    kBackupUrl,
    {"to-time", "TIME",
     "Restore the state at this time. It is RFC 3339 with a zone, such as 2026-01-31T14:05:00Z."},
    {"to-revision", "N", "Restore the state at this revision."},
    kTimeline,
    {"to", "STORE",
     "Store to create. It must be empty or not exist. If its URL contains a password, set "
     "KEELSON_RESTORE_TO instead."},
    {"data-dir", "DIR", "Same as --to=native:DIR."},
    kSchema,
    {"name", "NAME", "Member name for a native destination.", "default"},
    {"initial-advertise-peer-urls", "URLS",
     "Peer URLs for a native destination. Defaults to the member's URLs in --initial-cluster, or "
     "to http://localhost:2380."},
    {"initial-cluster", "MEMBERS",
     "All members of the restored cluster, as NAME=URL,NAME=URL. Defaults to this member alone."},
    {"initial-cluster-token", "TOKEN", "Cluster token for a native destination.", "etcd-cluster"},
    {"bump-revision", "N",
     "Increase the revision by N. Defaults to 1000000000, or to a multiple of it if an earlier "
     "restore has used those revisions."},
    {"mark-compacted", "", "Mark all earlier revisions as compacted, so that watchers list again.",
     "true"},
    {"disable-auth", "", "Disable authentication in the destination, keeping users and roles."},
    kBackupKeys,
    kBackupPrefix,
    {"prefix", "PREFIX",
     "Write the keys with this prefix into the running server. May be repeated."},
    {"match-longer-names", "", "Let a --prefix such as /shop also select the keys of /shop-eu."},
    {"only-key", "KEY", "Write exactly this key into the running server. May be repeated."},
    {"namespace", "NAME",
     "Write this Kubernetes namespace and all its objects into the running server. May be "
     "repeated."},
    {"etcd-prefix", "PREFIX",
     "kube-apiserver's --etcd-prefix, for --namespace. Defaults to --encryption-prefix."},
    {"dry-run", "", "Show which keys would be written into the running server."},
    {"skip-existing", "", "Only create the keys that the running server lacks."},
    {"prune", "", "Also delete the keys of --prefix or --namespace that the backup lacks."},
    kSnapshotFile,
    kSkipHashCheck,
    kApiServerKeys,
    kApiServerHasKey,
    kEndpointsToChange,
    kEndpoint,
    kWriteOut,
    kCaCert,
    kCert,
    kKey,
    kUser,
    kPassword,
    kJwt,
};

constexpr Term kRestoreStores[] = {
    {"native:DIR", "The data directory of one member. Run the command once for each member."},
    {"sqlite:FILE", "Keelson's tables in an SQLite file."},
    {"postgres:URL", "Keelson's tables in PostgreSQL."},
    {"mysql:URL", "Keelson's tables in MySQL or MariaDB."},
    {"snapshot:FILE", "An etcd snapshot file."},
};

constexpr Command kBackupCommands[] = {
    {.path = "backup",
     .summary = "Take, list, verify and prune backups",
     .usage = "COMMAND [flags]"},
    {.path = "backup now",
     .summary = "Have a running server take a full backup",
     .description = "The server writes the backup to its --backup-url, reads it back and applies "
                    "its retention limits. Any member can do that.",
     .flags = kEndpointFlags,
     .handler = run_backup_now},
    {.path = "backup list",
     .summary = "Show the restore points, the full backups and the keys that they need",
     .usage = "--backup-url URL [flags]",
     .flags = kListFlags,
     .handler = run_backup_list},
    {.path = "backup verify",
     .summary = "Read all backups and check their checksums",
     .usage = "--backup-url URL [flags]",
     .description = "Names every damaged or missing file, and exits with 1 if there is one. With "
                    "--encryption-config, also decrypts every value.",
     .flags = kVerifyFlags,
     .handler = run_backup_verify},
    {.path = "backup prune",
     .summary = "Delete old backups or timelines",
     .usage = "--backup-url URL [flags]",
     .description = "Applies retention limits to the timeline that a restore would use, and keeps "
                    "its newest intact full backup. Deletes another timeline only if "
                    "--remove-timeline names it. Needs no running server.",
     .flags = kPruneFlags,
     .handler = run_backup_prune},
    {.path = "backup dismiss",
     .summary = "End the warning that a store lacks writes that its backups have",
     .usage = "--backup-url URL --timeline NAME",
     .description = "Run it once you have restored the keys that you need, or have decided to go "
                    "on without them. Deletes no backup, and needs no running server.",
     .flags = kDismissFlags,
     .handler = run_backup_dismiss},
    {.path = "restore",
     .summary = "Restore a store, or some of its keys, to a time or revision",
     .usage = "--backup-url URL [--to-time TIME | --to-revision N] (--to STORE | --prefix PREFIX)",
     .description =
         "Without --to-time or --to-revision, restores the newest point. The new store becomes "
         "usable only after it has been read back and verified. What is encrypted in the backup is "
         "encrypted in the new store.\n"
         "With --prefix, --only-key or --namespace, creates or replaces keys in a running server, "
         "and deletes none without --prune. It skips the writes that would destroy a live "
         "Kubernetes object or volume, and then exits with 1. It leaves a key with a live lease to "
         "its holder. It does not pause Kubernetes' controllers, as `keelson undo` does.\n"
         "STORE is one of:",
     .terms = kRestoreStores,
     .flags = kRestoreFlags,
     .handler = run_restore},
};

}  // namespace

CommandTable backup_commands() {
  return kBackupCommands;
}

}  // namespace keelson::cli
