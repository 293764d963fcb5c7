// Checks access control against a model that follows the committed log:
//
//   - a member's users, roles and enabled state are the model's at its applied index
//   - no member applies a put that the model denies
//   - a client is told the model's decision on a put or an auth change
//   - a linearizable read is decided by rules that were in force while it ran
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <utility>

#include "tests/sim/auth_model.h"
#include "tests/sim/world.h"

namespace keelson::sim {

class AuthChecker {
 public:
  // Starts to sample the members.
  explicit AuthChecker(World& world);

  const AuthModel& current() const { return states_.rbegin()->second; }
  // The last committed command. Pass it as `since` for a request that is sent now.
  Index position() const { return position_; }
  // Identifies a put or an auth change together with its caller.
  static std::string identity_of(const model::Command& command);

  void check_command(Index since, const std::string& identity, bool succeeded);
  void check_read(Index since, const model::Caller& caller, const std::string& key, bool succeeded);

  // Puts of users other than root that were committed while auth was enabled.
  uint64_t permitted() const { return permitted_; }
  uint64_t denied() const { return denied_; }

 private:
  void on_command(Index index, std::string_view data);
  void sample_members();
  auto state_at(Index index) const { return std::prev(states_.upper_bound(index)); }

  World& world_;
  std::map<Index, AuthModel> states_ = {{Index(), AuthModel()}};  // by the entry that led to each
  std::map<std::pair<std::string, bool>, Index> last_decided_;    // by identity and outcome
  Index position_;
  uint64_t permitted_ = 0, denied_ = 0;
};

}  // namespace keelson::sim
