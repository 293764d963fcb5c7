// The keys without which a control plane stops, or does not start. Pure.
#pragma once

#include <string_view>

namespace keelson::kubernetes {

// Whether kube-apiserver writes the key for itself, under any --etcd-prefix: its compactor's key,
// and the leases by which it announces its address and identity.
bool is_api_server_key(std::string_view key);

// Whether it may be that of an object which kube-apiserver or the controller manager creates at its
// start, and exits without. A new release has more of them.
bool is_bootstrap_key(std::string_view key);

}  // namespace keelson::kubernetes
