// A fault rule: what it selects, how often it fires, and what it does then (docs/experiments.md).
// Pure.
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "api/base/ids.h"
#include "api/base/random.h"
#include "shim/lab/distribution.h"

namespace keelson::lab {

// The names are those of the rule file, in the order of the enumerators.
enum class Operation : uint8_t { kGet, kList, kCreate, kUpdate, kDelete };
inline constexpr std::array<std::string_view, 5> kOperationNames = {"get", "list", "create",
                                                                    "update", "delete"};
enum class Action : uint8_t { kDelay, kFailBefore, kFailAfter, kHoldWatch, kEndWatch, kCompact };
inline constexpr std::array<std::string_view, 6> kActionNames = {
    "delay", "fail-before", "fail-after", "hold-watch", "end-watch", "compact"};

inline std::string_view name_of(Operation operation) {
  return kOperationNames[static_cast<size_t>(operation)];
}
inline std::string_view name_of(Action action) {
  return kActionNames[static_cast<size_t>(action)];
}
inline bool is_write(Operation operation) {
  return operation != Operation::kGet && operation != Operation::kList;
}
inline bool has_duration(Action action) {
  return action == Action::kDelay || action == Action::kHoldWatch;
}
// The other actions need a commit or an event.
inline bool applies_to_reads(Action action) {
  return action == Action::kDelay || action == Action::kFailBefore;
}

// Where kube-apiserver records the last compaction.
inline constexpr std::string_view kCompactRevisionKey = "compact_rev_key";

// What a request does to a key, or what an event says was done. A range has its first key.
struct Access {
  Operation operation = Operation::kGet;
  std::string key;
  std::optional<Revision> event_revision = std::nullopt;
};

// The names of a client. Each may be empty.
struct Caller {
  std::string user, common_name, host;
};

// A request, or one response of a watch.
struct Subject {
  std::vector<Access> accesses;
  Caller caller;
};

struct Rule {
  // The first access that the rule selects, or null.
  const Access* select(const Subject& subject) const;

  std::string name;
  Action action = Action::kDelay;
  Distribution duration;  // if the action has one

  // A selector that is empty selects everything.
  std::string resource;  // as kubernetes::resource_name() has it
  std::string prefix, caller;
  std::vector<Operation> operations;

  uint64_t skip = 0;  // so many of the selected subjects pass first
  double probability = 1;
  std::optional<uint64_t> count;  // the most faults
};

struct Rules {
  uint64_t seed = 1;
  std::vector<Rule> list;
};

// Decides which of the subjects that a rule selects get its fault. The decisions follow from the
// seed alone. Not thread-safe.
class Trigger {
 public:
  explicit Trigger(uint64_t seed) : random_(seed) {}

  // For the next selected subject: nothing, or the fault's duration, which is 0 if it has none.
  std::optional<base::Duration> next(const Rule& rule);
  uint64_t selected() const { return selected_; }
  uint64_t fired() const { return fired_; }

 private:
  base::SeededRandom random_;
  uint64_t selected_ = 0, fired_ = 0;
};

}  // namespace keelson::lab
