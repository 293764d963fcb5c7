#include "cli/commands/undo_commands.h"

#include "cli/commands/common_flags.h"
#include "cli/commands/history.h"
#include "cli/commands/undo.h"

namespace keelson::cli {

namespace {

constexpr Flag kEtcdPrefix = {"etcd-prefix", "PREFIX",
                              "kube-apiserver's --etcd-prefix. Defaults to --encryption-prefix."};

constexpr Flag kHistoryFlags[] = {
    {"namespace", "NAME", "Only this namespace and its objects. May be repeated. Short form: -n."},
    {"resource", "TYPE", "Only this resource, such as secrets or deploy. May be repeated."},
    {"name", "NAME", "Only objects of this name. May be repeated."},
    {"prefix", "PREFIX", "Only keys with this prefix. May be repeated."},
    {"since", "TIME", "Only changes from this time on. It is an age such as 2h, or RFC 3339."},
    {"until", "TIME", "Only changes up to this time. It is written like --since."},
    {"diff", "", "Show what has changed, except in Secrets and encrypted values."},
    {"show-values", "",
     "With --diff, show the values of a plaintext snapshot or of a server that encrypts, although "
     "neither tells which are encrypted at rest. Secrets, and what --encryption-config lists, stay "
     "hidden."},
    {"all", "", "Also list Leases, Events and changes of status alone, and group nothing."},
    kBackupUrl,
    kTimeline,
    kSnapshotFile,
    kSkipHashCheck,
    kBackupKeys,
    kBackupPrefix,
    kApiServerKeys,
    kEtcdPrefix,
    {"endpoints", "URLS",
     "Client URLs of servers, separated by commas. Defaults to ETCDCTL_ENDPOINTS, then to "
     "--endpoint."},
    kEndpoint,
    kWriteOut,
    kCaCert,
    kCert,
    kKey,
    kUser,
    kPassword,
    kJwt,
};

constexpr Flag kUndoFlags[] = {
    {"namespace", "NAME",
     "The namespace of the named objects. Defaults to the one that is named, or to default. Short "
     "form: -n."},
    {"to-time", "TIME",
     "Undo all changes since this time. It is RFC 3339 with a zone, such as 2026-01-31T14:05:00Z."},
    {"to-revision", "N", "Undo all changes since this revision."},
    {"dry-run", "", "Only print the plan."},
    {"yes", "", "Do not ask."},
    {"controllers-stopped", "",
     "Do not pause kube-controller-manager, because you have stopped it."},
    {"check-after", "DURATION", "How long the controllers run before the objects are checked.",
     "20s"},
    kBackupUrl,
    kTimeline,
    kSnapshotFile,
    kSkipHashCheck,
    kBackupKeys,
    kBackupPrefix,
    kApiServerKeys,
    kApiServerHasKey,
    kEtcdPrefix,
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

constexpr Command kUndoCommands[] = {
    {.path = "history",
     .summary = "List what was created, changed and deleted, and when",
     .usage = "[TYPE/NAME] [--backup-url URL] [flags]",
     .description =
         "Reads a backup or a snapshot. Without either, reads the history that the running server "
         "has not compacted yet, which has no times.\n"
         "Leaves out Leases, Events and changes of status alone, and lists a cascade of deletions "
         "under its start.",
     .flags = kHistoryFlags,
     .takes_operands = true,
     .handler = run_history},
    {.path = "undo",
     .summary = "Bring back a deleted namespace or object, or take back a bad change",
     .usage = "TYPE/NAME... [--backup-url URL] [--to-time TIME | --to-revision N] [flags]",
     .description =
         "Goes back to the moment before the last deletion began, and brings back what is gone. "
         "With --to-time or --to-revision, also sets back what has changed since, and deletes what "
         "is new.\n"
         "Prints its plan and asks. It then pauses kube-controller-manager, writes, and checks "
         "that the objects survive; the exit code is 1 if not. If it is interrupted, repeat it.\n"
         "An object with another UID, a finalizer or a volume in use is replaced or deleted only "
         "if it is named. Without a backup or a snapshot, reads the running server's history.",
     .flags = kUndoFlags,
     .takes_operands = true,
     .handler = run_undo},
};

}  // namespace

CommandTable undo_commands() {
  return kUndoCommands;
}

}  // namespace keelson::cli
