#include "shim/rpc/grant_check.h"

#include <algorithm>

namespace keelson::rpc {
namespace {

bool access_includes(model::Access access, model::Access operation) {
  return access == operation || access == model::Access::kReadWrite;
}

bool permits_more(model::Access held, model::Access granted) {
  constexpr model::Access kOperations[] = {model::Access::kRead, model::Access::kWrite};
  return std::ranges::any_of(kOperations, [&](model::Access operation) {
    return access_includes(held, operation) && !access_includes(granted, operation);
  });
}

}  // namespace

absl::Status check_grant_takes_effect(std::span<const model::Permission> held,
                                      const model::Permission& granted) {
  const auto replaceable = std::ranges::find(held, granted.key, &model::Permission::key);
  for (auto each = held.begin(); each != held.end(); ++each) {
    const bool same_range = each->key == granted.key && each->range_end == granted.range_end;
    const bool stays = each != replaceable;
    if (same_range && stays && permits_more(each->access, granted.access)) {
      return absl::FailedPreconditionError(
          "the grant cannot replace the role's current access to this range, because the role has "
          "several permissions that begin at this key; revoke the permission for the range, then "
          "grant it again");
    }
  }
  return absl::OkStatus();
}

}  // namespace keelson::rpc
