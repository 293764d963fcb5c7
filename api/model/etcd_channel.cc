#include "api/model/etcd_channel.h"

#include "absl/strings/match.h"

namespace keelson::model {

bool is_transient(const absl::Status& status) {
  return absl::IsUnavailable(status) || absl::IsDeadlineExceeded(status) ||
         (absl::IsResourceExhausted(status) &&
          absl::StrContains(status.message(), "too many requests"));
}

}  // namespace keelson::model
