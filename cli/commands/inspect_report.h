// The output of `keelson encryption inspect`. Pure.
#pragma once

#include <string>

#include "api/base/ids.h"
#include "backends/storage/crypt/kube/kube_scan.h"

namespace keelson::cli {

// A table, followed by a line for each group that kube-apiserver could not read. `has_keys` adds
// the decryption results. Control characters in names are escaped.
std::string inspect_table(const crypt::KubeScan& scan, bool has_keys);
// One line: {"revision":N,"values":[...]}, each with resource, provider, version, key, key_id and
// count, plus opened, closed and first_closed if decryption was tested. Plaintext has the provider
// "plain", and `refused` if kube-apiserver would reject it.
std::string inspect_json(const crypt::KubeScan& scan, Revision revision);

}  // namespace keelson::cli
