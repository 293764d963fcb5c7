#include "backends/native/entries/read_roster.h"

#include <string_view>

#include "api/base/check.h"
#include "api/base/status.h"

namespace keelson::native {

namespace {
template <class Checkpoint>
absl::Status load_member_rows(Checkpoint& checkpoint, backends::Roster& out) {
  absl::Status status;
  for (const auto bucket : {backends::Bucket::kMembers, backends::Bucket::kMembersRemoved}) {
    checkpoint.rows(bucket, [&](std::string_view key, std::string_view value) {
      status.Update(out.take_member_row(bucket, key, value));
      return status.ok();
    });
  }
  return status;
}
}  // namespace

absl::StatusOr<backends::Roster> read_roster(backends::CheckpointReader& checkpoint) {
  backends::Roster roster;
  KEELSON_RETURN_IF_ERROR(load_member_rows(checkpoint, roster));
  KEELSON_RETURN_IF_ERROR(checkpoint.failure());
  return roster;
}

backends::Roster roster_of(const backends::CheckpointSource& state) {
  backends::Roster roster;
  const absl::Status status = load_member_rows(state, roster);
  KEELSON_CHECK(status.ok(), "the state machine produced a malformed member row");
  return roster;
}

}  // namespace keelson::native
