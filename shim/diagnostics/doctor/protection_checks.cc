// Whether the data is protected: certificates, backups and encryption at rest.
#include <algorithm>
#include <chrono>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "api/base/status.h"
#include "shim/diagnostics/doctor/checks.h"
#include "shim/diagnostics/text.h"

namespace keelson::diagnostics {

namespace {

using enum Severity;

constexpr std::chrono::seconds kExpiryWarning = std::chrono::hours(30 * 24),
                               kExpiryCritical = std::chrono::hours(7 * 24);
constexpr base::Duration kArchiveWarning = std::chrono::minutes(1),
                         kArchiveCritical = std::chrono::hours(1);
constexpr base::Duration kOverdueWarning = std::chrono::minutes(30),
                         kOverdueCritical = std::chrono::hours(24);

// The difference may exceed what a base::Duration holds: certificates can be valid until 9999.
std::string format_distance(int64_t from, int64_t to) {
  constexpr int64_t kDay = 86400;
  const int64_t distance = std::abs(to - from);
  return distance > 2 * kDay ? counted(distance / kDay, "day")
                             : format_duration(std::chrono::seconds(distance));
}

void check_validity(const CertificateFile& source, const Validity& validity, int64_t now,
                    Check& check) {
  const std::string name =
      "The " + source.usage + " certificate \"" + validity.subject + "\" in " + source.file;
  const std::string renew =
      source.self_signed ? "Delete it and restart the server, which generates a new one."
      : source.is_ca     ? "Add a new CA to the file, reissue the certificates that the old one "
                           "signed, then remove the old one."
                         : "Replace the certificate and its key. New connections use them without "
                           "a restart.";
  if (now < validity.not_before) {
    return check.add(kCritical, name + " is not valid before " + format_time(validity.not_before),
                     "Check the clock of this machine and of the issuer.");
  }
  const std::string distance = format_distance(now, validity.not_after);
  const std::string date = " (" + format_time(validity.not_after) + ").";
  const std::chrono::seconds left(validity.not_after - now);
  // Another CA of the bundle may have replaced this one.
  const bool has_successor =
      source.is_ca && std::chrono::seconds(validity.last_not_after - now) > kExpiryWarning;
  const Severity worst = has_successor ? kWarning : kCritical;
  if (left.count() < 0)
    return check.add(worst, name + " expired " + distance + " ago" + date, renew);
  // A short-lived certificate is usually renewed automatically when a third of its life is left.
  const std::chrono::seconds lifetime(validity.not_after - validity.not_before);
  const std::string summary = name + " expires in " + distance + date;
  if (left > std::min(kExpiryWarning, lifetime / 4)) return check.ok(summary);
  check.add(left > std::min(kExpiryCritical, lifetime / 10) ? kWarning : worst, summary, renew);
}

void check_backups(const Facts& facts, Check check) {
  const model::BackupStatus& backups = facts.backups;
  if (!backups.enabled) {
    return check.add(kInfo, "This server takes no backups.",
                     "Set --backup-url, unless something else backs up the store.");
  }
  for (const model::MissingWrites& missing : backups.missing_writes) {
    check.add(kCritical,
              absl::StrCat("The store lacks writes that its backup has: timeline ",
                           missing.timeline, " reaches revision ", missing.revision, " at ",
                           format_time(missing.time_ms / 1000), "."),
              absl::StrCat("It was started on older or empty data. Restore them into a new store "
                           "with `",
                           missing.restore_command, "`, and start the server on that. To go on ",
                           "without them, run `", missing.dismiss_command,
                           "`. See KeelsonStoreBehindBackup in runbooks.md."));
  }
  const std::string advice = "Check that " + backups.url +
                             " is reachable and writable, and read the log of " +
                             (backups.writer.empty() ? "this member" : backups.writer) + ".";
  if (!backups.error.empty()) check.add(kWarning, "Backups are failing: " + backups.error, advice);
  const base::Duration late = backups.archive_lag - 2 * backups.archive_interval;
  if (late > kArchiveWarning) {
    check.add(
        late > kArchiveCritical ? kCritical : kWarning,
        "No restore point was archived in the last " + format_duration(backups.archive_lag) + ".",
        advice);
  }
  if (backups.overdue > kOverdueWarning) {
    check.add(backups.overdue > kOverdueCritical ? kCritical : kWarning,
              "A full backup has been due for " + format_duration(backups.overdue) + ".", advice);
  } else if (backups.full.empty() && backups.timeline.empty()) {
    check.add(kWarning, "The destination has not been read yet, so its backups are unknown.",
              advice);
  } else if (backups.full.empty()) {
    check.add(kWarning, "There is no verified full backup yet.",
              "Wait for the first one, or run `keelson backup now`.");
  }
  if (check.has_findings()) return;
  check.ok(absl::StrCat(
      counted(std::ssize(backups.full), "full backup"), " at ", backups.url, "; the newest is ",
      format_distance(backups.full.back().time_ms / 1000, facts.now_seconds),
      " old. Changes are archived up to revision ", backups.archived_revision, "."));
}

void check_keys(const EncryptionFacts& encryption, Check& check) {
  if (encryption.kms_failing) {
    check.add(kCritical, "A KMS plugin is failing: " + encryption.warning,
              "Repair it: after 3 minutes, writes that need it fail. Do not restart Keelson "
              "meanwhile.");
  }
  if (encryption.config_rejected) {
    check.add(kCritical, "The encryption configuration was rejected: " + encryption.warning,
              "Fix the file before the next restart. The previous configuration stays in use.");
  }
  if (!check.has_findings() && !encryption.warning.empty()) {
    check.add(kWarning, "The encryption configuration is not fully applied: " + encryption.warning,
              "See \"Rejected configuration changes\" in encryption.md.");
  }
  if (encryption.reencryption_pending) {
    check.add(kInfo, "Stored data is being re-encrypted.",
              "Remove no key until `keelson encryption status` shows that it has finished.");
  }
}

void check_encryption(const EncryptionFacts& encryption, Check check) {
  check_keys(encryption, check);
  if (!encryption.secrets_error.ok()) {
    check.add(kInfo, "Secrets were not checked: " + base::error_text(encryption.secrets_error),
              "Run the command again later.");
  } else if (encryption.plaintext_secrets > 0) {
    check.add(kWarning,
              absl::StrCat("Kubernetes Secrets stored in plaintext: ", encryption.plaintext_secrets,
                           " of ", encryption.secrets, "."),
              encryption.configured
                  ? "List `secrets` in --encryption-config with a first provider other than "
                    "`identity`, and check --encryption-prefix."
                  : "Set --encryption-config. See encryption.md.");
  }
  if (check.has_findings()) return;
  check.ok(encryption.configured ? "The keys are available, and the data matches the configuration."
                                 : "Not configured, and no Kubernetes Secret is in plaintext.");
}

}  // namespace

void check_certificate(const CertificateStatus& certificate, int64_t now_seconds,
                       std::vector<Finding>& out) {
  Check check(out, "certificates");
  const CertificateFile& source = certificate.source;
  if (!certificate.error.empty()) {
    check.add(kWarning,
              "The " + source.usage + " certificate file " + source.file +
                  " cannot be used: " + certificate.error + ".",
              "Fix the file. A running server keeps the previous one, but cannot restart.");
  }
  if (!certificate.validity) return;
  const Validity& validity = *certificate.validity;
  check_validity(source, validity, now_seconds, check);
  const std::string name = "The " + source.usage + " certificate in " + source.file;
  if (!validity.missing_hosts.empty()) {
    check.add(kWarning,
              name + " is not valid for the advertised " +
                  absl::StrJoin(validity.missing_hosts, ", ") + ".",
              "Connections to that URL fail. Reissue the certificate with it as a subject "
              "alternative name (SAN), or advertise a name that it has.");
  }
  if (validity.lacks_server_usage) {
    check.add(kCritical, name + " is not for servers, so connections to this member fail.",
              "Reissue it with the extended key usage serverAuth.");
  }
}

void check_protection(const Facts& facts, std::vector<Finding>& out) {
  for (const CertificateStatus& each : facts.certificates)
    check_certificate(each, facts.now_seconds, out);
  if (facts.certificates.empty()) {
    Check(out, "certificates")
        .add(kInfo, "No TLS certificate is configured.",
             "Enable TLS, unless only this machine can reach the server. See tls.md.");
  }
  check_backups(facts, {out, "backups"});
  if (base::traits(facts.settings.backend).durable)
    check_encryption(facts.encryption, {out, "encryption"});
}

}  // namespace keelson::diagnostics
