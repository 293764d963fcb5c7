// The output of `keelson inspect` and `keelson doctor` for people. Pure.
#pragma once

#include <string>

#include "shim/diagnostics/doctor_report.h"
#include "shim/diagnostics/space_report.h"

namespace keelson::cli {

// `top` limits the list of namespaces within resources, which the report has per resource.
std::string space_tables(const diagnostics::SpaceReport& report, size_t top);

std::string doctor_table(const diagnostics::DoctorReport& report);

}  // namespace keelson::cli
