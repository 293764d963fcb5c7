// The rules of `keelson doctor`; docs/formats/reports.md lists their thresholds. Pure.
#pragma once

#include <string>
#include <vector>

#include "shim/diagnostics/doctor/facts.h"
#include "shim/diagnostics/doctor_report.h"

namespace keelson::diagnostics {

// Runs all checks that apply to the member's backend.
DoctorReport diagnose(const Facts& facts);

// Appends the findings of one check to a list.
class Check {
 public:
  Check(std::vector<Finding>& out, std::string name) : out_(out), name_(std::move(name)) {}

  // The text may contain any bytes; it is made printable.
  void add(Severity severity, const std::string& summary, const std::string& advice);
  void ok(const std::string& summary) { add(Severity::kOk, summary, ""); }
  bool has_findings() const { return has_findings_; }

 private:
  std::vector<Finding>& out_;
  const std::string name_;
  bool has_findings_ = false;
};

// Each file of checks has one entry point.
void check_cluster(const Facts& facts, std::vector<Finding>& out);
void check_storage(const Facts& facts, std::vector<Finding>& out);
void check_prefix_quotas(const Facts& facts, std::vector<Finding>& out);
void check_postgres(const Facts& facts, std::vector<Finding>& out);
void check_mysql(const Facts& facts, std::vector<Finding>& out);
void check_protection(const Facts& facts, std::vector<Finding>& out);

// Whether a database has room for another instance. A negative limit means none.
void check_connections(int64_t used, int64_t limit, const std::string& limit_name, Check& check);
void check_other_primaries(const Facts& facts, Check& check);
// Also for the files of a client.
void check_certificate(const CertificateStatus& certificate, int64_t now_seconds,
                       std::vector<Finding>& out);

}  // namespace keelson::diagnostics
