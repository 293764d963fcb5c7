// Injected bugs in access control, applied between a member's log and its store.
#pragma once

#include <span>
#include <string>

#include "backends/contract/log.h"
#include "backends/state/engine/command_codec.h"

namespace keelson::sim {

enum class AuthBug : uint8_t {
  kNone,
  kOnlyProposerChecks,  // other members apply a user's puts as root
  kRolesNotRestored,    // from a checkpoint or a Raft snapshot
};

inline void deliver_puts_as_root(std::span<const backends::LogEntry> entries,
                                 backends::LogListener& store) {
  for (backends::LogEntry entry : entries) {
    std::string data(entry.data);
    const size_t user = data.find("anna");
    model::Command command;
    if (entry.proposal == 0 && user != std::string::npos &&
        engine::decode_command(entry.data, command) &&
        std::holds_alternative<model::PutRequest>(command.body)) {
      entry.data = data.replace(user, model::kRootUser.size(), model::kRootUser);
    }
    store.on_committed({&entry, 1});
  }
}

class WithoutRoles final : public backends::CheckpointReader {
 public:
  explicit WithoutRoles(backends::CheckpointReader& source) : source_(source) {}
  Index index() const override { return source_.index(); }
  Term term() const override { return source_.term(); }
  void rows(backends::Bucket bucket, const backends::RowVisitor& visit) override {
    if (bucket != backends::Bucket::kAuthRoles) source_.rows(bucket, visit);
  }
  absl::Status failure() const override { return source_.failure(); }

 private:
  backends::CheckpointReader& source_;
};

}  // namespace keelson::sim
