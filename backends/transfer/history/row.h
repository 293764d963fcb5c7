// One line of `keelson history`. Pure.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/time/time.h"
#include "api/base/ids.h"

namespace keelson::history {

enum class ChangeKind : uint8_t { kCreated, kChanged, kDeleted };
std::string_view name_of(ChangeKind kind);

struct Row {
  static constexpr size_t kMaxListedKeys = 100;

  Revision revision = 0;
  std::optional<absl::Time> time = std::nullopt;
  ChangeKind kind = ChangeKind::kChanged;
  std::string key = {};
  std::string manager = {};  // the field manager that made the change; "" if it is unknown
  // The last revision before the change, or before the start of the cascade of deletions that it is
  // a part of. 0 if that start is before all that was read.
  Revision revision_before = 0;

  bool is_back = false;   // of a creation: an undo or a restore has brought the object back
  bool is_owned = false;  // of a deletion: the object had an owner

  // Of a cascade under its start: how many objects were deleted with it, and the first of them.
  size_t cascade_size = 0;
  std::vector<std::string> cascade = {};
  bool continued = false;  // the start itself was at an earlier revision

  // Of a change, if values are asked for and both are known. As Change::value has them.
  std::optional<std::string> old_value = std::nullopt, new_value = std::nullopt;
};

// How the command that undoes a row reaches the store.
struct CommandContext {
  std::string root;   // the --etcd-prefix that `flags` give, or else the default
  std::string flags;  // for a shell; each begins with a space
};
// The command that takes the row's change back, for a shell; "" if there is none.
std::string undo_command(const Row& row, const CommandContext& context);

}  // namespace keelson::history
