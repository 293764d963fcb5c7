#include "shim/diagnostics/doctor/checks.h"

#include "api/base/build_info.h"
#include "api/base/utf8.h"

namespace keelson::diagnostics {

DoctorReport diagnose(const Facts& facts) {
  const MemberSettings& settings = facts.settings;
  DoctorReport report{base::printable(settings.name),
                      base::traits(settings.backend).name,
                      std::string(base::kKeelsonVersion),
                      facts.now_seconds * 1000,
                      {}};
  check_cluster(facts, report.findings);
  check_storage(facts, report.findings);
  check_prefix_quotas(facts, report.findings);
  check_postgres(facts, report.findings);
  check_mysql(facts, report.findings);
  check_protection(facts, report.findings);
  report.findings.insert(report.findings.end(), settings.config_findings.begin(),
                         settings.config_findings.end());
  if (settings.config_findings.empty())
    Check(report.findings, "configuration")
        .ok("No setting is ignored or likely to make clients fail.");
  return report;
}

void Check::add(Severity severity, const std::string& summary, const std::string& advice) {
  out_.push_back({name_, severity, base::printable(summary), base::printable(advice)});
  has_findings_ = true;
}

}  // namespace keelson::diagnostics
