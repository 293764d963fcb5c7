#include "shim/client/kms_calls.h"

#include <utility>

namespace keelson::main {

crypt::KmsEnd KmsCalls::call(const crypt::Provider& plugin, const std::string& method,
                             const std::string& request, std::string& answer) {
  using Kind = crypt::KmsEnd::Kind;
  transport::ClientTarget target;
  target.unix_path = plugin.socket;
  base::Lock turn(turn_);
  std::unique_ptr<transport::ClientConnection> opened;
  std::string wrong = transport::ClientConnection::open(target, plugin.timeout, opened);
  if (!wrong.empty()) return {Kind::kLost, 0, std::move(wrong)};
  transport::ClientConnection& connection = *opened;
  {
    base::Lock lock(mutex_);
    if (shut_) return {Kind::kLost, 0, "the server is closing"};
    under_way_ = std::move(opened);
  }
  const auto take = [&](std::string_view message) {
    answer = message;
    return true;
  };
  transport::CallEnd end = connection.call("/v2.KeyManagementService/" + method, {&request, 1},
                                           take, {&clock_, plugin.timeout});
  base::Lock lock(mutex_);
  under_way_.reset();
  return {end.ok()       ? Kind::kDone
          : end.answered ? Kind::kRefused
                         : Kind::kLost,
          end.code, std::move(end.text)};
}

void KmsCalls::shut() {
  base::Lock lock(mutex_);
  shut_ = true;
  if (under_way_ != nullptr) under_way_->shut();
}

}  // namespace keelson::main
