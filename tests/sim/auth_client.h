// Changes users, roles and the enabled state, and reads and writes as those users, through any
// member. It does not wait for responses, so requests race with the changes that affect them.
#pragma once

#include <cstdint>
#include <initializer_list>
#include <string>

#include "tests/sim/auth_checker.h"
#include "tests/sim/world.h"

namespace keelson::sim {

class AuthClient {
 public:
  AuthClient(World& world, uint64_t seed) : world_(world), checker_(world), random_(seed) {}
  void begin() { next(); }
  void stop() { stopped_ = true; }
  const AuthChecker& checker() const { return checker_; }

 private:
  void next();
  void change(Machine& machine);
  void access_key(Machine& machine);
  std::string message_for(model::AuthRequest::Kind kind, const char* user, const char* role);
  model::Caller caller();
  template <class T>
  T pick(std::initializer_list<T> choices) {
    return choices.begin()[random_.below(choices.size())];
  }

  World& world_;
  AuthChecker checker_;
  tests::SeededRandom random_;
  bool stopped_ = false;
};

}  // namespace keelson::sim
