#include "shim/diagnostics/doctor_report.h"

#include <algorithm>
#include <nlohmann/json.hpp>

#include "api/base/utf8.h"

namespace keelson::diagnostics {

namespace {

constexpr std::string_view kSeverityNames[] = {"ok", "info", "warning", "critical"};

// A severity of a newer server counts as a warning.
Severity read_severity(const std::string& name) {
  const auto* found = std::ranges::find(kSeverityNames, name);
  if (found == std::end(kSeverityNames)) return Severity::kWarning;
  return static_cast<Severity>(found - std::begin(kSeverityNames));
}

}  // namespace

std::string_view name_of(Severity severity) {
  return kSeverityNames[static_cast<size_t>(severity)];
}

Severity DoctorReport::severity() const {
  Severity worst = Severity::kOk;
  for (const Finding& finding : findings) worst = std::max(worst, finding.severity);
  return worst;
}

void to_json(nlohmann::json& out, const DoctorReport& report) {
  out = nlohmann::json::object();
  out["member"] = report.member;
  out["backend"] = report.backend;
  out["version"] = report.version;
  out["time_ms"] = report.time_ms;
  out["severity"] = name_of(report.severity());
  nlohmann::json& findings = out["findings"] = nlohmann::json::array();
  for (const Finding& finding : report.findings) {
    nlohmann::json& each = findings.emplace_back();
    each["check"] = finding.check;
    each["severity"] = name_of(finding.severity);
    each["summary"] = finding.summary;
    each["advice"] = finding.advice;
  }
}

absl::StatusOr<DoctorReport> parse_doctor_report(std::string_view json) {
  try {
    const nlohmann::json in = nlohmann::json::parse(json);
    DoctorReport out{in.at("member"), in.at("backend"), in.at("version"), in.at("time_ms"), {}};
    for (const nlohmann::json& each : in.at("findings")) {
      out.findings.push_back({each.at("check"), read_severity(each.at("severity")),
                              each.at("summary"), each.at("advice")});
    }
    return out;
  } catch (const nlohmann::json::exception& error) {
    return absl::InvalidArgumentError("invalid doctor report: " + base::printable(error.what()));
  }
}

}  // namespace keelson::diagnostics
