// What quotas must know about kube-apiserver, so that they do not stop it. Pure.
#pragma once

#include <string_view>

namespace keelson::quota {

// Whether kube-apiserver writes the key for itself, under any --etcd-prefix: its compactor's key,
// and the leases by which it announces its address and identity.
bool is_api_server_key(std::string_view key);

// Whether it may be that of an object which kube-apiserver or the controller manager creates at its
// start, and exits without. A new release has more of them.
bool is_bootstrap_key(std::string_view key);

// Whether the value is an object with a deletionTimestamp, in Protobuf, JSON or CBOR. False if
// kube-apiserver has encrypted it. May be true for an object that only mentions that field.
bool is_terminating(std::string_view value);

}  // namespace keelson::quota
