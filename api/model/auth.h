// Users, roles and permissions as the store shows them to the services.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "api/model/caller.h"
#include "api/model/errors.h"
#include "api/model/key_range.h"

namespace keelson::model {

struct Permission {
  Access access = Access::kRead;
  std::string key, range_end;
  KeyRange range() const { return {key, range_end}; }
};

struct UserInfo {
  std::vector<std::string> roles;  // ascending
  std::string password_hash;       // bcrypt; never log it
  bool no_password = false;
};

// The auth state at one point of the log. Immutable, so any thread may use it.
class AuthRules {
 public:
  virtual ~AuthRules() = default;

  virtual bool enabled() const = 0;
  virtual uint64_t revision() const = 0;
  // kNone if auth is disabled or the caller has the root role, else etcd's error.
  virtual Error check_admin(const Caller& caller) const = 0;
  // kNone if auth is disabled or the caller may access all of `range`, else etcd's error.
  // REQUIRES: `access` is kRead or kWrite.
  virtual Error check_range(const Caller& caller, Access access, const KeyRange& range) const = 0;

  // Empty if there is no such user or role.
  virtual std::optional<UserInfo> find_user(std::string_view name) const = 0;
  virtual std::optional<std::vector<Permission>> find_role(std::string_view name) const = 0;
  // Ascending.
  virtual std::vector<std::string> user_names() const = 0;
  virtual std::vector<std::string> role_names() const = 0;
};

// This process's simple tokens. The store updates them in log order, before it publishes or
// acknowledges the entry. Thread-safe; no method blocks or calls the store.
class SimpleTokens {
 public:
  virtual ~SimpleTokens() = default;
  virtual void add(std::string_view token, std::string_view user) = 0;
  virtual void revoke_user(std::string_view user) = 0;
  virtual void revoke_all() = 0;
  virtual bool is_valid(std::string_view token) = 0;
};

}  // namespace keelson::model
