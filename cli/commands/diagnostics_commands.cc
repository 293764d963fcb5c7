#include "cli/commands/diagnostics_commands.h"

#include "cli/commands/common_flags.h"
#include "cli/commands/doctor.h"
#include "cli/commands/space.h"

namespace keelson::cli {

namespace {

constexpr Flag kSpaceFlags[] = {
    kEndpointsToRead,
    kEndpoint,
    kCluster,
    kFrom,
    {"top", "N", "Rows of each list, from 1 to 1000. The rest is summed up as \"other\".", "20"},
    kWriteOut,
    kWhileInUse,
    kWalDir,
    kEncryptionConfig,
    {"encryption-prefix", "PREFIX", "The source server's --encryption-prefix.", "/registry"},
    kSkipHashCheck,
    kSchema,
    kCaCert,
    kCert,
    kKey,
    kUser,
    kPassword,
    kJwt,
};

constexpr Flag kDoctorFlags[] = {
    kEndpointsToRead,
    kEndpoint,
    kCluster,
    {"fail-on", "warning|critical", "Lowest severity that exits with 1.", "warning"},
    kWriteOut,
    kCaCert,
    kCert,
    kKey,
    {"insecure-skip-tls-verify", "",
     "Accept any server certificate, such as an expired one. Whoever intercepts the connection "
     "gets the password or token."},
    kUser,
    kPassword,
    kJwt,
};

constexpr Command kDiagnosticsCommands[] = {
    {.path = "inspect",
     .summary = "Show what fills a store",
     .usage = "[--endpoints URLS | --from STORE] [flags]",
     .description =
         "Shows live data and history by Kubernetes resource and namespace, the largest keys, and "
         "the keys with the most puts and deletes since the last compaction. Prints no values.\n"
         "A Keelson server computes the report itself. From etcd, the command downloads a "
         "snapshot to $TMPDIR. Values that do not fit in memory also go there.\n"
         "STORE is one of:",
     .terms = kStores,
     .flags = kSpaceFlags,
     .handler = run_space_report},
    {.path = "doctor",
     .summary = "Check a running server and say what to fix",
     .description =
         "Checks availability, quorum, peers, alarms, fsync latency, memory, quota, compaction, "
         "disk space, database settings, certificates, backups, encryption and the "
         "configuration, as each of the given members sees them. Changes nothing.\n"
         "Exits with 1 if a finding is at least as severe as --fail-on. A server that cannot be "
         "checked is a critical finding.",
     .flags = kDoctorFlags,
     .handler = run_doctor},
};

}  // namespace

CommandTable diagnostics_commands() {
  return kDiagnosticsCommands;
}

}  // namespace keelson::cli
