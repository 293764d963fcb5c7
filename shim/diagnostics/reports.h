// The reports of a running server, as the Diagnostics service and the console ask for them.
#pragma once

#include "absl/status/statusor.h"
#include "api/base/done.h"
#include "shim/diagnostics/doctor_report.h"
#include "shim/diagnostics/space_report.h"

namespace keelson::diagnostics {

struct DoctorOptions {
  bool compare_data = false;  // with the peers, which makes every member hash its store
  friend bool operator==(const DoctorOptions&, const DoctorOptions&) = default;
};

// Thread-safe; nothing blocks. Each report is computed after the call, on a background thread that
// also runs `done`. Concurrent requests share the work, but nothing is cached. A request is
// rejected before the call returns if the server is starting or stopping, or too many wait.
class Reports {
 public:
  virtual ~Reports() = default;
  // Reads all keys of this member, which takes under a second per million. Also fails while
  // the member installs a snapshot.
  virtual void space_report(SpaceLimits limits, base::Done<absl::StatusOr<SpaceReport>> done) = 0;
  // Contacts the peers or the database. Takes milliseconds if they respond, otherwise some seconds.
  virtual void doctor(DoctorOptions options, base::Done<absl::StatusOr<DoctorReport>> done) = 0;
};

}  // namespace keelson::diagnostics
