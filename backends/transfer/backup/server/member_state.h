// What a member remembers about its backups across restarts, in a file of its data directory. The
// destination cannot tell it these things when it is down, or is not the right one.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "api/base/ids.h"
#include "api/base/runtime.h"
#include "backends/transfer/backup/format/documents.h"

namespace keelson::backup {

// A state of a store that has not been served.
struct UnservedStore {
  ClusterId cluster;
  Revision revision = 0;
};

// One thread at a time. The methods block on the local disk. A file that cannot be read or written
// is logged, and never stops a server.
class MemberState {
 public:
  // Reads the file in `folder`, unless it is about another destination than `url`. If `folder` is
  // "", nothing outlasts the process. `runtime` outlives it.
  MemberState(std::string folder, const std::string& url, const base::Runtime& runtime);

  // The last timeline that the member was on; "" if it has had none.
  const std::string& timeline() const { return timeline_; }
  // Also ends chosen_by_operator().
  void set_timeline(const std::string& timeline);

  // Whether an operator has restored or accepted the store, which has had no timeline since.
  bool chosen_by_operator() const { return chosen_by_operator_; }
  void set_chosen_by_operator();

  // What an earlier start found missing in this store, whose leases may have expired since. A
  // refusal thus stands when the server is restarted while the destination is down.
  std::vector<MissingWrites> missing_in(const UnservedStore& store) const;
  void set_missing(const UnservedStore& store, std::vector<MissingWrites> missing);

 private:
  absl::Status load();
  void save();

  const std::string folder_;
  const std::string path_;
  const uint32_t url_checksum_;  // the URL itself may hold a secret by mistake
  const base::Runtime& runtime_;
  std::string timeline_;
  bool chosen_by_operator_ = false;
  UnservedStore refused_;
  std::vector<MissingWrites> missing_;  // in `refused_`
};

}  // namespace keelson::backup
