// A setting that protects data takes effect, or stops the start. Others that have no effect only
// cause a warning, because manifests that work with etcd have them. Pure.
#pragma once

#include <span>
#include <string>

#include "absl/status/status.h"
#include "shim/config/values.h"

namespace keelson::config {

// A value that the operator has written down for a flag, in a place that the server may not read.
struct WrittenSetting {
  const FlagSpec* flag = nullptr;  // the one that was meant; never null
  std::string value;               // may be secret
  std::string place;               // as the subject of a sentence, such as "the flag --backup-url"
  std::string advice;              // how to make it take effect
};

// InvalidArgument for the first of `written` that `used` lacks, if it is one of these:
//   - a setting of Keelson's own, or kine's --endpoint. No manifest of etcd has those;
//   - one of etcd's checks of certificates, if the server would run without that check.
// The message has the place and the advice, but no value.
absl::Status check_protections(std::span<const WrittenSetting> written, const Values& used);

}  // namespace keelson::config
