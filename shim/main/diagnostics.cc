#include "shim/main/diagnostics.h"

#include <string>
#include <vector>

#include "absl/strings/ascii.h"
#include "backends/postgres/server_settings.h"
#include "shim/diagnostics/doctor/checks.h"
#include "shim/diagnostics/member_reports.h"
#include "shim/diagnostics/service.h"
#include "shim/main/network_options.h"

namespace keelson::main {

namespace {

// The names under which the other side verifies the certificate.
std::vector<std::string> https_hosts(const std::vector<std::string>& advertised) {
  std::vector<std::string> out;
  for (const std::string& text : advertised) {
    config::Url url;
    if (!config::parse_url(text, url).empty() || url.scheme != "https") continue;
    if (url.host != "0.0.0.0" && url.host != "::") out.push_back(url.host);
  }
  return out;
}

diagnostics::CertificateFile listener_certificate(const char* usage,
                                                  const transport::TlsOptions& tls,
                                                  const std::vector<std::string>& advertised) {
  if (tls.self_signed_dir.empty()) {
    return {.usage = usage,
            .file = tls.cert_file,
            .key_file = tls.key_file,
            .hosts = https_hosts(advertised)};
  }
  return {.usage = usage,
          .file = tls.self_signed_dir + "/cert.pem",
          .key_file = tls.self_signed_dir + "/key.pem",
          .self_signed = true};
}

diagnostics::CertificateFile ca_certificate(const char* usage, const std::string& file) {
  return {.usage = usage, .file = file, .is_ca = true};
}

std::vector<diagnostics::CertificateFile> certificate_files(const Startup& startup) {
  const transport::TlsOptions tls = client_tls(startup.config);
  std::vector<diagnostics::CertificateFile> out = {
      listener_certificate("server", tls, startup.client_urls()),
      ca_certificate("client-ca", tls.trusted_ca_file)};
  if (startup.backend().raft) {
    const cluster::Options peers = cluster_options(startup);
    const transport::ClientTls& outgoing = peers.peer_client_tls;
    const bool by_host = outgoing.verify && outgoing.server_name.empty();
    out.push_back(listener_certificate("peer", peers.peer_tls,
                                       by_host ? startup.peer_urls : std::vector<std::string>()));
    if (outgoing.cert_file != peers.peer_tls.cert_file)
      out.push_back({"peer-client", outgoing.cert_file, outgoing.key_file});
    out.push_back(ca_certificate("peer-ca", peers.peer_tls.trusted_ca_file));
  }
  if (startup.config.backend == base::Backend::kPostgres) {
    // The key is not checked, because libpq also accepts encrypted and DER keys.
    const postgres::TlsFiles files = postgres::tls_files(startup.config.sql.url);
    out.push_back({"database-client", files.cert_file});
    out.push_back(ca_certificate("database-ca", files.ca_file));
  } else if (startup.config.backend == base::Backend::kMysql) {
    const base::MysqlDsn& dsn = startup.config.sql.mysql;
    out.push_back({"database-client", dsn.cert_file, dsn.key_file});
    out.push_back(ca_certificate("database-ca", dsn.ca_file));
  }
  return out;
}

diagnostics::CollectorOptions collector_options(const Startup& startup) {
  diagnostics::CollectorOptions out;
  out.settings = {.name = startup.config.name,
                  .backend = startup.config.backend,
                  .election_timeout = startup.config.election_timeout,
                  .quota_bytes = startup.quota_bytes(),
                  .memory_limit_bytes = startup.memory.data,
                  .max_request_bytes = startup.config.limits.max_request_bytes,
                  .unsafe_no_fsync = startup.flags().boolean("unsafe-no-fsync"),
                  .session_state = startup.config.sql.listen,
                  .compaction_period = startup.config.auto_compaction.period,
                  .compaction_revisions = startup.config.auto_compaction.revisions,
                  .config_findings = startup.findings};
  out.peers = cluster_options(startup);
  switch (startup.config.backend) {
    case base::Backend::kNative:
      out.data_dir = startup.config.data_dir;
      out.wal_dir = startup.flags().text("wal-dir");
      break;
    case base::Backend::kSqlite:
      out.data_dir = base::folder_of(startup.config.sql.url);
      break;
    case base::Backend::kPostgres:
      out.postgres_url = startup.config.sql.url;
      break;
    case base::Backend::kMysql:
      out.mysql = startup.config.sql.mysql;
      break;
    case base::Backend::kMemory:
      break;
  }
  return out;
}

}  // namespace

std::vector<diagnostics::Finding> config_findings(const std::vector<config::Note>& notes) {
  using enum diagnostics::Severity;
  std::vector<diagnostics::Finding> out;
  for (const config::Note& note : notes) {
    if (note.advice.empty()) continue;
    std::string summary = note.message;
    summary[0] = absl::ascii_toupper(static_cast<unsigned char>(summary[0]));
    for (const auto& [name, value] : note.fields) summary += ": " + value;
    diagnostics::Check(out, "configuration")
        .add(note.may_be_intended ? kInfo : kWarning, summary + ".", note.advice);
  }
  return out;
}

void warn_about_certificates(const Startup& startup, base::FileSystem& files, base::Clock& clock,
                             base::Logger& logger) {
  const int64_t now = clock.wall().since_epoch / std::chrono::seconds(1);
  std::vector<diagnostics::Finding> findings;
  for (const diagnostics::CertificateFile& source : certificate_files(startup)) {
    if (source.file.empty()) continue;
    // A file that is needed and unusable is reported by the code that loads it.
    const diagnostics::CertificateStatus status = diagnostics::read_certificate(files, source);
    if (status.validity) diagnostics::check_certificate(status, now, findings);
  }
  for (const diagnostics::Finding& finding : findings) {
    if (finding.severity < diagnostics::Severity::kWarning) continue;
    KEELSON_LOG(logger, kWarn, "a certificate needs attention", {"problem", finding.summary},
                {"advice", finding.advice});
  }
}

Diagnostics::Diagnostics(const Components& components, model::Backups& backups)
    : reports_(std::make_unique<diagnostics::MemberReports>(
          collector_options(components.startup), certificate_files(components.startup),
          diagnostics::MemberDeps{components.runtime, components.store.store(),
                                  components.store.cluster(), components.store.state_reader(),
                                  components.log, components.key_manager, backups,
                                  components.quotas, components.metrics_hide_tenants()})) {
  components.sinks.add(reports_->event_sink());
  diagnostics::add_diagnostics_methods(components.methods, components.context, *reports_,
                                       components.quotas);
}

Diagnostics::~Diagnostics() = default;

void Diagnostics::start() {
  reports_->start();
}

void Diagnostics::stop() {
  reports_->stop();
}

diagnostics::Reports& Diagnostics::reports() {
  return *reports_;
}

}  // namespace keelson::main
