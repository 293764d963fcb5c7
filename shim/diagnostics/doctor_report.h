// The result of `keelson doctor`. Pure.
#pragma once

#include <cstdint>
#include <nlohmann/json_fwd.hpp>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"

namespace keelson::diagnostics {

enum class Severity : uint8_t {
  kOk,
  kInfo,      // worth knowing, and may be intended
  kWarning,   // needs attention before it causes an outage or loses data
  kCritical,  // requests fail or data is at risk now
};
// "ok", "info", "warning" or "critical".
std::string_view name_of(Severity severity);

// All text is printable UTF-8. It quotes member names and files, so HTML must escape it.
struct Finding {
  std::string check;  // a stable name such as "quorum"; one check may have several findings
  Severity severity = Severity::kOk;
  std::string summary;      // what was observed, in sentences
  std::string advice = {};  // what to do; "" only if the severity is kOk
};

// The view of one member.
struct DoctorReport {
  std::string member;   // its name; like the next two, "" if it did not respond
  std::string backend;  // native, postgres, mysql, sqlite or memory
  std::string version;  // of Keelson
  int64_t time_ms = 0;  // since the Unix epoch
  std::vector<Finding> findings;

  Severity severity() const;  // the worst of the findings
};

// The stable JSON form; `nlohmann::json(report)` calls it. Fields are named as above, plus
// "severity" for the whole report.
void to_json(nlohmann::json& out, const DoctorReport& report);
// InvalidArgument if `json` is not such a report.
absl::StatusOr<DoctorReport> parse_doctor_report(std::string_view json);

}  // namespace keelson::diagnostics
