// The replicated auth state: whether auth is enabled, the auth revision, users and roles. The rules
// and the rows are those of etcd 3.7's auth store. Tokens are not replicated state.
//
// A value type. The engine publishes it immutable, so any thread may call the const methods.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "api/model/auth.h"
#include "api/model/errors.h"
#include "api/model/requests.h"
#include "backends/contract/checkpoint.h"
#include "backends/state/engine/auth_messages.h"

namespace keelson::engine {

using Rows = std::map<std::string, std::string, std::less<>>;

class AuthState final : public model::AuthRules {
 public:
  // The state of a new store. A default-constructed one has no rows and is filled by restore_row().
  static AuthState initial();

  bool enabled() const override { return enabled_.value_or(false); }
  uint64_t revision() const override { return revision_.value_or(1); }
  model::Error check_admin(const model::Caller& caller) const override;
  model::Error check_range(const model::Caller& caller, Access access,
                           const model::KeyRange& range) const override;
  std::optional<model::UserInfo> find_user(std::string_view name) const override;
  std::optional<std::vector<Permission>> find_role(std::string_view name) const override;
  std::vector<std::string> user_names() const override;
  std::vector<std::string> role_names() const override;

  // The part of Authenticate that is decided at apply; the proposer has checked the password.
  model::Error check_login(std::string_view name) const;

  // Changes nothing if it returns an error. REQUIRES: check_admin() passed; not kAuthenticate.
  model::Error apply(model::AuthRequest::Kind kind, const AuthArguments& arguments);

  // REQUIRES, for both: `bucket` is one of the three auth buckets.
  Rows rows(backends::Bucket bucket) const;
  // False if the row is malformed.
  [[nodiscard]] bool restore_row(backends::Bucket bucket, std::string_view key,
                                 std::string_view value);

 private:
  bool permits(const User& user, Access access, const model::KeyRange& range) const;
  model::Error enable();
  model::Error disable();
  model::Error add_user(const AuthArguments& arguments);
  model::Error delete_user(std::string_view name);
  model::Error change_password(const AuthArguments& arguments);
  model::Error grant_role(std::string_view name, std::string_view role);
  model::Error revoke_role(std::string_view name, std::string_view role);
  model::Error add_role(std::string_view name);
  model::Error delete_role(std::string_view name);
  model::Error grant_permission(const AuthArguments& arguments);
  model::Error revoke_permission(const AuthArguments& arguments);
  model::Error commit();  // increments the revision

  // Empty while the row does not exist.
  std::optional<bool> enabled_;
  std::optional<uint64_t> revision_;
  std::map<std::string, User, std::less<>> users_;
  std::map<std::string, Role, std::less<>> roles_;
};

}  // namespace keelson::engine
